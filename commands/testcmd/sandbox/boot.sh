# shellcheck shell=sh
# The container's first process, at each start: boot.sh HOSTNAME ADDRESS [own=IP]... [other=IP]... [UNIT]...
# ADDRESS is empty in a container with a network. The units cannot run in a container.
hostname=$1 address=$2
shift 2

if grep -q 4294967295 /proc/self/uid_map; then
  echo "podman gave the container no user namespace" >&2
  exit 1
fi

# host.test is true wherever this file exists.
: >/run/golem-test

# The addresses of the inventory. An IPv6 address fails on a kernel without IPv6, which must not stop the boot.
for word; do
  case $word in
  own=*:*) echo "address replace ${word#*=} dev lo nodad" ;;
  own=*) echo "address replace ${word#*=} dev lo" ;;
  other=*) [ -z "$address" ] || echo "route replace unreachable ${word#*=}" ;;
  esac
done | ip -force -batch - || echo "the container lacks an address of its host"

for unit; do
  case $unit in *=*) continue ;; esac
  mkdir -p "/run/systemd/system/$unit.d"
  printf '[Unit]\nConditionPathExists=!/run/golem-test\n' >"/run/systemd/system/$unit.d/golem-test.conf"
done

# The kernel passes controllers down only from a group without processes, and podman exec puts one into the top group.
pass_controllers() {
  while read -r pid; do echo "$pid" >init.scope/cgroup.procs; done <cgroup.procs
  sed -E 's/\w+/+&/g' cgroup.controllers >cgroup.subtree_control
}

if [ "$(cat /proc/self/cgroup)" = 0::/ ]; then
  mkdir -p /sys/fs/cgroup/init.scope
  (cd /sys/fs/cgroup && for _ in 1 2 3 4 5; do pass_controllers && exit; done) || echo "the limits of units have no effect"
else
  # With cgroups v1, systemd misses the end of a user's manager, and would wait for two minutes.
  mkdir -p /run/systemd/system/user@.service.d
  printf '[Service]\nTimeoutStopSec=5\n' >/run/systemd/system/user@.service.d/golem-test.conf
fi

# podman mounts these files, and writes them at each start. On a server they are plain files that a scroll can replace.
resolver=
[ -n "$address" ] || resolver=$(cat /etc/resolv.conf)
for file in /etc/hostname /etc/resolv.conf; do
  ! mountpoint --quiet "$file" || umount "$file"
done
if [ ! -e /var/lib/golem-test-booted ]; then
  rm -f /etc/resolv.conf
  echo "$resolver" >/etc/resolv.conf
  echo "$hostname" >/etc/hostname
  printf '127.0.0.1\tlocalhost\n127.0.1.1\t%s\n::1\tlocalhost ip6-localhost ip6-loopback\n' "$hostname" >/etc/hosts
  : >/var/lib/golem-test-booted
fi

if [ -n "$address" ] && command -v ip >/dev/null; then
  ip address replace "$address/32" dev lo
  # A firewall's rules may name this interface. It stays down, and its peer is in this container, too.
  ip link add eth0 type veth peer name eth0-peer || echo "this kernel has no veth, so the container has no eth0"
fi
exec /sbin/init
