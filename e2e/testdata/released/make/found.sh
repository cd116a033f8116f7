# The tree as a distribution and its people left it, before the first golem. It runs in an
# empty directory, as root.
umask 022
mkdir -p tree/etc/app tree/etc/ssh tree/srv/found/deep tree/srv/odd tree/var/lib/app tree/opt/tool/bin tree/usr/share
cd tree
echo host1 >etc/hostname
printf 'root:x:0:0:root:/root:/bin/sh\nada:x:61001:61001::/home/ada:/bin/sh\nbob:x:61002:61002::/home/bob:/bin/sh\n' >etc/passwd
printf 'root:x:0:\nada:x:61001:\nbob:x:61002:\nstaff:x:61050:ada\n' >etc/group
printf 'welcome\r\nto this host\r\n' >etc/motd
printf 'found, without an end' >etc/issue
printf '\357\273\277name = found\n' >etc/app/bom.conf
printf '\377\376\000bytes\n' >etc/app/bytes
printf '127.0.0.1 localhost\n10.0.0.9 old.internal\n' >etc/hosts
printf 'UUID=0a  /     ext4  errors=remount-ro  0 1\nUUID=0b  none  swap  sw  0 0' >etc/fstab
printf '{\n    "log-driver": "journald", // ours\n    "dns": ["8.8.8.8"]\n}\n' >etc/app/daemon.json
printf 'services:\n  web:\n    image: nginx:1.25 # pinned\n    ports: ["80:80"]\n' >etc/app/compose.yaml
printf '# ours\ntitle = "found"\n\n[server]\nport = 80 # by default\n' >etc/app/app.toml
printf '[PHP]\n; as much as one script may take\nmemory_limit = 128M\n' >etc/app/php.ini
printf 'LANG=C\nexport TZ="UTC"\n' >etc/app/app.env
printf '[Interface]\nAddress = 10.0.0.1/24\n\n# desk\n[Peer]\nPublicKey = a=\nAllowedIPs = 10.0.0.2/32\n\n[Peer]\nPublicKey = b=\n' >etc/app/wg0.conf
printf '[client]\nport = 3306 # usual\n\n[mysqld]\nuser = mysql\n' >etc/app/my.cnf
printf 'GRUB_CMDLINE_LINUX="quiet  splash"\n' >etc/app/grub.env
printf '#PermitRootLogin prohibit-password\nX11Forwarding yes\n\nMatch User git\n\tAllowTcpForwarding no\n' >etc/ssh/sshd_config
printf 'port 6379\nmaxmemory 1gb\nsave 900 1\nmaxmemory 2gb\n' >etc/app/redis.conf
printf 'kind: a\n---\nkind: b\nhosts:\n  - one\n  - two\n' >etc/app/stream.yaml
printf 'MODULES="a,b"\n' >etc/app/words.env
printf '[main]\nlevel 1\nlevel 2\n[other]\n' >etc/app/levels
printf 'a token that was here first\n' >etc/app/token
yes "a large file that was here first" | head -n 3000 >var/lib/app/large
yes "another large one, behind a link" | head -n 3000 >usr/share/large
ln -s ../usr/share/large etc/app/large
ln -s motd etc/banner
ln -s /etc/app/real.conf etc/app/led.conf
echo 'behind a link' >etc/app/real.conf
echo 'two names' >srv/odd/one
ln srv/odd/one srv/odd/two
printf '#!/bin/sh\necho found\n' >opt/tool/bin/tool
echo data >srv/found/deep/file
echo more >srv/found/file
chmod 0600 etc/app/token
chmod 0640 etc/issue srv/found/file
chmod 0755 opt/tool/bin/tool
chmod 2775 srv/found
chmod 1777 srv/odd
chown 61001:61050 etc/issue srv/found srv/found/file srv/found/deep srv/found/deep/file
chown 61002:61002 etc/app/bytes
chown -h 61001:61001 etc/banner
setfattr -n user.note -v theirs etc/motd
setfattr -n user.note -v 0x00ff10 opt/tool/bin/tool
setfacl -m u:61002:r etc/app/real.conf
setfacl -m g:61050:rwx srv/found/deep
find . -print0 | sort -z | xargs -0 touch -h -d '2021-03-04 05:06:07.123456789 UTC'
touch -d '1999-12-31 23:59:59.5 UTC' etc/motd
cd ..
