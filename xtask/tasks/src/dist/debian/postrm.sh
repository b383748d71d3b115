
# A purge keeps the data, the user that owns it, and the settings that the administrator has written.
if [ "$1" = purge ]; then
    rm -f "$drop_in"
    if [ "$(dpkg-divert --listpackage /etc/default/etcd)" = etcd-rs-server ]; then
        dpkg-divert --quiet --package etcd-rs-server --no-rename --remove /etc/default/etcd
    fi
    # If Debian's package has the unit again, the link is in use.
    link=$root/etc/systemd/system/multi-user.target.wants/etcd.service
    [ -e "$link" ] || rm -f "$link"
fi
if has_systemd; then systemctl daemon-reload || true; fi
