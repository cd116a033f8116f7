# Makes root.img of the directory tree, with the policy's labels and without a block device. $1 lists the paths to delete.
umask 022
chroot tree sh -es "$1" <<'END'
rm -rf $1 /.autorelabel /usr/share/doc/* /usr/share/man/*
systemctl enable answer
systemctl mask getty.target systemd-logind.service ssh.socket
# Under emulation, generators make each reload slow.
mkdir /etc/systemd/system-generators
for generator in /usr/lib/systemd/system-generators/*; do
	case $generator in *fstab*) ;; *) ln -s /dev/null "/etc/systemd/system-generators/${generator##*/}" ;; esac
done
sed -i /pam_motd/d /etc/pam.d/sshd
mkdir -p -m 700 /root/.ssh
ssh-keygen -q -t ed25519 -N '' -C test -f /root/.ssh/id_ed25519
cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
printf '%s\n' 'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'LogLevel ERROR' 'BatchMode yes' 'KexAlgorithms curve25519-sha256' >/root/.ssh/config
END
cp tree/boot/vmlinuz-* vmlinuz
cp tree/boot/initrd.img-* initrd
# On a kernel without SELinux, labels are plain attributes, and mkfs copies them.
unshare --mount-proc=tree/proc chroot tree sh -ec 'cd /etc/selinux/default; setfiles -m -F -e /proc -c policy/policy.* contexts/files/file_contexts /'
mkfs.ext4 -qF -L root -d tree -E lazy_itable_init=0,nodiscard root.img 3G
rm -r tree
