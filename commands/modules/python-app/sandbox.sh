#!/bin/bash
# Managed by golem. sandbox DIRECTORY PROGRAM [ARGUMENT...]
# Runs a program as root on a copy of the host (overlays). Only its changes in DIRECTORY and in the working directory are kept,
# and the processes that it starts end with it.
set -euo pipefail
kept=$1
scratch=$kept.sandbox
root=$scratch/root

# The script starts itself again, as process 1 of new namespaces.
if [ $$ != 1 ]; then
  trap 'rm -rf "$scratch"' EXIT
  rm -rf "$scratch"
  mkdir -m 700 "$scratch"
  unshare --mount --ipc --pid --fork --kill-child "$0" "$@"
  exit
fi

mount() { command mount --no-mtab "$@"; }

# A socket does not answer through an overlay, so the program cannot ask systemd or a database for a change.
overlay() {
  local layer
  layer=$(mktemp -d -p "$scratch") &&
    mkdir "$layer/upper" "$layer/work" &&
    chown --reference="$1" "$layer/upper" &&
    chmod --reference="$1" "$layer/upper" &&
    (cd "$1" && mount -t overlay -o "nodev,lowerdir=.,upperdir=$layer/upper,workdir=$layer/work" overlay "$root$1")
}

bind_read_only() {
  mount --bind "$1" "$root$1" 2>/dev/null || return 0 # another mount hides the path, or root may not enter it
  mount -o remount,bind,ro "$root$1"
}

mounts=$(findmnt --raw --noheadings --types noautofs --output TARGET,FSTYPE | LC_ALL=C sort -u)
# Other file systems cannot hold the changes of an overlay.
[[ $(stat -f -c %T "$scratch") =~ ^(ext|xfs|btrfs) ]] || mount -t tmpfs tmpfs "$scratch"
mkdir "$root"
overlay /
while read -r path type; do
  printf -v path %b "$path"
  [[ ! $path =~ ^/($|sys/|(proc|dev)($|/)) ]] || continue
  if [[ $type =~ ^(ext.|xfs|btrfs|zfs|tmpfs|overlay)$ ]] && overlay "$path" 2>/dev/null; then continue; fi
  bind_read_only "$path"
done <<<"$mounts"

mount -t proc -o ro proc "$root/proc"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
for device in /dev/{null,zero,full,random,urandom,tty}; do
  : >"$root$device"
  bind_read_only "$device"
done
mkdir -m 1777 "$root"/dev/{shm,pts}
mount -t devpts -o newinstance devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev"
cp -P /dev/{fd,stdin,stdout,stderr} "$root/dev"

journal=$(readlink -m /var/lib/golem)
[ ! -d "$journal" ] || mount -t tmpfs tmpfs "$root$journal"
for path in "$(readlink -f "$kept")" "$(pwd -P)"; do mount --bind "$path" "$root$path"; done

# root keeps its rights to files and users, and loses those to mounts, devices and the kernel.
exec unshare --root "$root" --wd "$PWD" \
  setpriv --inh-caps -all --bounding-set -all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid "${@:2}"
