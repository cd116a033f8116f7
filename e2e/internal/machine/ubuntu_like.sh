# Runs in a tree of Debian 13, after ubuntu_server.sh, and imitates what Ubuntu's own packages do differently.

# Since 24.04, needrestart restarts services after apt without asking.
echo "\$nrconf{restart} = 'a';" >/etc/needrestart/conf.d/ubuntu.conf

# Since 22.10, ssh.socket starts sshd. Since 24.04, a generator gives it the addresses in sshd's configuration.
systemctl disable ssh.service
sed -i -e 's/^ListenStream=22$/ListenStream=0.0.0.0:22\nListenStream=[::]:22\nBindIPv6Only=ipv6-only\nFreeBind=yes/' \
	-e 's/^Before=sockets.target$/& ssh.service/' -e 's/^WantedBy=sockets.target$/&\nRequiredBy=ssh.service/' /usr/lib/systemd/system/ssh.socket
systemctl enable ssh.socket
cat >/usr/lib/systemd/system-generators/sshd-socket-generator <<'END'
#!/bin/sh
addresses=$(/usr/sbin/sshd -G | sed -n 's/^listenaddress /ListenStream=/p' | LC_ALL=C sort)
case $(echo $addresses) in '' | 'ListenStream=0.0.0.0:22 ListenStream=[::]:22') exit 0 ;; esac
mkdir -p "$1/ssh.socket.d"
printf '[Socket]\nListenStream=\n%s\n' "$addresses" >"$1/ssh.socket.d/addresses.conf"
END
chmod 755 /usr/lib/systemd/system-generators/sshd-socket-generator
