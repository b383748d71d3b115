
# The service stays enabled, so that Debian's package starts it when it replaces this one.
if [ "$1" = remove ] && has_systemd; then
    systemctl stop etcd.service
    systemctl disable --now etcd-backup.timer
fi
