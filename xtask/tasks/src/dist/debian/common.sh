#!/bin/sh
set -e

root=${DPKG_ROOT:-}
# The files that dpkg has of Debian's own package. They stay until that package is purged.
old=${DPKG_ADMINDIR:-$root/var/lib/dpkg}/info/etcd-server
drop_in=$root/etc/systemd/system/etcd.service.d/00-taken-over.conf

has_systemd() {
    [ -z "$root" ] && [ -d /run/systemd/system ]
}

# Prints the last value of the variable $1 in the other arguments, which are environment files. They are not scripts,
# so they must not be run.
setting() {
    name=$1
    shift
    for file; do
        if [ -f "$root$file" ]; then cat "$root$file" && echo; fi
    done | sed -n "s/^[[:space:]]*$name[[:space:]]*=[[:space:]]*//p" | tail -n 1 |
        sed "s/[[:space:]]*\$//; s/^\"\(.*\)\"\$/\1/; s/^'\(.*\)'\$/\1/"
}

# Prints the data directory that the unit has with these environment files.
data_dir() {
    found=$(setting ETCD_DATA_DIR "$@")
    echo "${found:-/var/lib/etcd/default}"
}

# Checks whether a data directory has a database that is not in the format of this server.
is_of_go() {
    [ -s "$root$1/member/snap/db" ] && [ "$(head -c 4 "$root$1/member/snap/db" | tr -d '\0')" != redb ]
}

refuse() {
    printf 'etcd-rs-server: %s\n' "$@" >&2
    exit 1
}
