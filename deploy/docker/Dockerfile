# An image that only contains the static binaries. Build it in an unpacked release:
#   docker build --tag etcd-rs --file deploy/docker/Dockerfile .
FROM scratch
COPY etcd etcdctl etcdutl /usr/local/bin/
# No ETCD_ variable is set: etcd refuses to start if a flag has one, too.
ENV PATH=/usr/local/bin
# The default data directory, <name>.etcd, is in the volume.
WORKDIR /var/lib/etcd
VOLUME /var/lib/etcd
EXPOSE 2379 2380
# As in etcd's own image, the command of a container begins with the program.
CMD ["/usr/local/bin/etcd"]
