#!/bin/sh
# Runs a systemd user instance in the empty cgroup $1. It sees no other cgroup, and has its own /run and /etc. There, as after
# the package's installation, only files have ADMIN_ADDR and the admin token, which is $2. $3 is the program.
set -eu

if [ -z "${INSIDE:-}" ]; then
  echo $$ >"$1/cgroup.procs"
  INSIDE=1 exec unshare --mount --cgroup sh "$0" "$@"
fi

mount -t tmpfs tmpfs /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/system /run/etc/upper /run/etc/work # systemd wants the first

mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work overlay /etc
mkdir -p /etc/rabbitonce
echo "ADMIN_ADDR=$ADMIN_ADDR" >/etc/rabbitonce/environment
echo "DEFAULT_ADMIN_TOKEN=$2" >/etc/rabbitonce/admin-token

mount -t tmpfs tmpfs /usr/local/sbin # the first folder in which systemd looks for a program
ln -s "$3" /usr/local/sbin/rabbitonce

exec env -u ADMIN_ADDR /lib/systemd/systemd --user
