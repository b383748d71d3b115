# The commands of the tests. A small `systemctl` stands for systemd: it runs the installed unit with its environment.
mkdir -p /run/systemd/system /etc/systemd/system/multi-user.target.wants
rm -f /usr/sbin/policy-rc.d
for program in deb-systemd-invoke invoke-rc.d; do
    printf '#!/bin/sh\ncase "$*" in *stop*) systemctl stop etcd.service;; esac\n' >/usr/local/bin/$program
done
printf '#!/bin/sh\n' | tee /usr/local/bin/systemd-sysusers >/usr/local/bin/systemd-tmpfiles
cat >/usr/local/bin/systemctl <<'END'
#!/bin/sh -e
unit=/lib/systemd/system/etcd.service
case "$*" in
*is-enabled\ etcd.service) [ -e /etc/systemd/system/multi-user.target.wants/etcd.service ] ;;
*stop\ etcd.service)
    [ -f /run/etcd.pid ] || exit 0
    kill "$(cat /run/etcd.pid)"
    timeout 60 flock /run/etcd.lock rm /run/etcd.pid
    ;;
*start\ etcd.service)
    [ ! -f /run/etcd.pid ] || exit 0
    set -a
    eval "$(sed -n "s/%H/$(uname -n)/; s/^Environment=//p" $unit)"
    for file in $(sed -n 's/%p/etcd/; s/^EnvironmentFile=-//p' $unit); do [ ! -f "$file" ] || . "$file"; done
    exec 9>/run/etcd.lock
    flock 9
    eval "setpriv --reuid=etcd --regid=etcd --clear-groups $(sed -n 's/^ExecStart=//p' $unit) >>/var/log/etcd 2>&1 &"
    echo $! >/run/etcd.pid
    ;;
esac
END
chmod +x /usr/local/bin/deb-systemd-invoke /usr/local/bin/invoke-rc.d /usr/local/bin/system*
ln -sf /lib/systemd/system/etcd.service /etc/systemd/system/multi-user.target.wants/
install -d -o etcd -g etcd -m 700 /var/lib/etcd
trap 'tail -n 20 /var/log/etcd >&2 || true' EXIT

# This dpkg does not know the packages of the system.
dpkg() { command dpkg --force-depends "$@"; }
ctl() { [ -f /run/etcd.pid ] && ETCDCTL_API=3 etcdctl --endpoints=127.0.0.1:2479 --dial-timeout=60s --command-timeout=60s "$@"; }
has_data() { [ "$(ctl get greeting --print-value-only)" = hello ] && ctl member list | grep ', infra0, '; }
restart() { systemctl stop etcd.service && systemctl is-enabled etcd.service && systemctl start etcd.service; }
is_converted() { [ "$(head -c 4 "$1/member/snap/db")" = redb ]; }
# Runs a command that must fail with a text.
fails_with() {
    text=$1
    shift
    if "$@" >/tmp/output 2>&1; then return 1; fi
    cat /tmp/output
    grep -F "$text" /tmp/output
}
# Starts the installed server with these lines in Debian's settings, and writes a key.
start_with() {
    printf '%s\n' ETCD_NAME=infra0 ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2479 \
        ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2479 "$@" >>/etc/default/etcd
    systemctl start etcd.service
    ctl put greeting hello
}
