# Nested mounts below a directory that nobody may write to, and links and files in /, are in the copy as on the host.
# slow: quick tests of the copy have nested mounts, too
mkdir -m 555 /closed
mkdir /closed/boot
mount -t tmpfs -o mode=750 none /closed/boot
mkdir /closed/boot/efi
mount -t tmpfs -o mode=1733,uid=1000 none /closed/boot/efi
ln -s closed/boot /top
echo old >/top.img
look='stat -c "%N %a %U" / /tmp /root /closed /top /top.img /closed/boot /closed/boot/efi'
g try --name m -- sh -ec "$look >/top/efi/seen; echo new >/top.img; echo x >/top/file"
is "$(cat /top/efi/seen)" "$(sh -c "$look")"
g destroy --name m
is "$(cat /top.img; ls -A /top/ /top/efi | xargs)" 'old
/top/: efi /top/efi:'
umount -R /closed/boot
rm -r /closed /top /top.img
