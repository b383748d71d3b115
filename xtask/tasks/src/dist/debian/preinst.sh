
# A purge of Debian's package deletes /var/lib/etcd, the user etcd, the link that starts the service, and
# /etc/default/etcd. All of them belong to this package from now on. dpkg has no way to hand over what a script
# deletes, so the script is changed.
protect_from_purge() {
    guard='[ "$1" != purge ] || exit 0 # etcd-rs-server has taken over the data and the user'
    if [ -f "$old.postrm" ] && ! grep -qxF "$guard" "$old.postrm"; then
        sed -i "1a $guard" "$old.postrm"
        sync "$old.postrm" "${old%/*}"
    fi
    # dpkg does not purge a diverted file. The file itself stays where it is.
    if grep -qsx /etc/default/etcd "$old.list" && [ -z "$(dpkg-divert --listpackage /etc/default/etcd)" ]; then
        dpkg-divert --quiet --package etcd-rs-server --no-rename --divert /etc/default/etcd.debian --add /etc/default/etcd
    fi
}

# etcd.env overrides Debian's settings, so it could hide Debian's member.
check_settings() {
    theirs=$(data_dir /etc/default/etcd)
    ours=$(data_dir /etc/default/etcd /etc/etcd/etcd.env)
    if [ -d "$root$theirs/member" ] && [ ! -d "$root$ours/member" ]; then
        refuse "there is a member in $theirs, but /etc/etcd/etcd.env names $ours, which has none." \
            "The service would start without the data. Correct or remove that file, and install again."
    fi
}

check_version() {
    version=$(dpkg-query --showformat='${Version}' --show etcd-server)
    dpkg --compare-versions "$version" lt-nl 3.5~ || return 0
    directory=$(data_dir /etc/default/etcd /etc/etcd/etcd.env)
    if is_of_go "$directory"; then
        refuse "$directory has data of etcd $version, which cannot be in a cluster with this server." \
            "The data is unchanged. If apt has removed the old server, run: apt install etcd-server" \
            "Upgrade all members to etcd 3.5.26 or later, and install again." \
            "If this is the only member, you can instead stop it, install etcd-rs-client, and run:" \
            "  etcdutl convert --to=rust --data-dir=$directory"
    fi
}

write_drop_in() {
    mkdir -p "${drop_in%/*}"
    cat >"$drop_in" <<END
# Written by etcd-rs-server when it took over the settings of Debian's etcd-server, whose unit has none of these limits.
# Delete this file if the member only writes to /var/lib/etcd, and has no files in /home or /tmp.
[Service]
ProtectSystem=no
ProtectHome=no
PrivateTmp=no
CapabilityBoundingSet=~
UMask=0022
END
}

case $1 in install | upgrade)
    protect_from_purge
    check_settings
    if [ "$1" = install ] && [ -f "$old.list" ]; then
        check_version
        [ -e "$drop_in" ] || write_drop_in
    fi
    ;;
esac
