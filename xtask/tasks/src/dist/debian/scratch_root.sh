# Runs a script in a throw-away copy of this system. It must be the first process of new mount, network and process
# namespaces. Arguments: an empty directory, the script, and directories that it reads.
set -eu
[ $$ = 1 ]
place=$1 script=$2
shift 2
mount -t tmpfs tmpfs "$place"
root=$place/root
mkdir -p "$root"
cd "$root"
mkdir -p dev proc run root tmp var/lib/dpkg/info var/lib/dpkg/updates var/log
for name in bin etc lib lib64 sbin usr; do
    if [ -L "/$name" ]; then
        cp -P "/$name" .
    elif [ -d "/$name" ]; then
        mkdir "$name" "../$name.changes" "../$name.work"
        mount -t overlay overlay -o "lowerdir=/$name,upperdir=$place/$name.changes,workdir=$place/$name.work" "$root/$name"
    fi
done
for name in null urandom; do
    touch "dev/$name"
    mount --bind "/dev/$name" "dev/$name"
done
mount -t proc proc proc
for directory; do
    mkdir -p ".$directory"
    mount --bind -o ro "$directory" ".$directory"
done
ip link set lo up

# dpkg only knows Debian's etcd 3.4, as it is installed on this host, and the owner of the top directories.
dpkg-query --status base-files etcd-server etcd-client >var/lib/dpkg/status
cp /var/lib/dpkg/info/base-files.list var/lib/dpkg/info/
cp /var/lib/dpkg/info/format /var/lib/dpkg/info/etcd-server.* /var/lib/dpkg/info/etcd-client.* var/lib/dpkg/info/
exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin chroot . sh -exc "$script"
