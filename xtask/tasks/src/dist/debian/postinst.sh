
# Debian's 3.5 has the unit below /usr/lib. If /lib is a link to it, dpkg deletes our unit when it removes that package.
restore_unit() {
    unit=$root/lib/systemd/system/etcd.service
    [ -e "$unit" ] || install -D -m 0644 "$root/usr/share/etcd-rs-server/etcd.service" "$unit"
}

# Stops with the reason if the server would refuse to convert the member. With other flags or drop-in files, the
# service may have other directories. The server then checks them when it starts.
check_member() {
    set -- /etc/default/etcd /etc/etcd/etcd.env
    directory=$(data_dir "$@")
    log=$(setting ETCD_WAL_DIR "$@")
    log=${log:-$directory/member/wal}
    if ! is_of_go "$directory" || [ ! -d "$root$log" ] || [ -n "$(setting ETCD_CONFIG_FILE "$@")" ]; then
        return 0
    fi
    if ! reason=$(env -i "$root/usr/bin/etcd" config check --data-dir="$root$directory" --wal-dir="$root$log" 2>&1 >/dev/null); then
        refuse "$reason" "The service was not started. Solve this and run: dpkg --configure etcd-rs-server" \
            "To go back instead, run: apt install etcd-server"
    fi
    echo "etcd-rs-server: the next start of etcd.service converts $directory, and keeps the original."
    echo "etcd-rs-server: to go back, stop it and run: etcdutl convert --to=go --data-dir=$directory --wal-dir=$log"
}

# Debian's package has stopped its service, but left it enabled. A member is only ready with a quorum, so this does
# not wait for it.
start_if_enabled() {
    systemctl daemon-reload
    systemctl --quiet is-enabled etcd.service || return 0
    policy=0
    [ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d etcd.service start || policy=$?
    [ "$policy" = 101 ] || systemctl --no-block start etcd.service
}

if [ "$1" = configure ]; then
    if [ -z "$root" ] && ! getent passwd etcd >/dev/null; then
        adduser --quiet --system --group --home /var/lib/etcd --no-create-home etcd
    fi
    restore_unit
    check_member
    # Older packages of Debian mask the unit when they are removed.
    if [ -z "$root" ] && [ -f "$old.list" ] && command -v deb-systemd-helper >/dev/null; then
        deb-systemd-helper unmask etcd.service
    fi
    if has_systemd; then start_if_enabled; fi
fi
