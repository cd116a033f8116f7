# Fills the web server that the scripts of installers/ download from, and adds the user ann. The test signs the repository.
useradd --create-home --shell /bin/bash ann
echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann
chmod 440 /etc/sudoers.d/ann
mkdir -p /srv/vendor/apt /etc/apt/keyrings /etc/sysctl.d /run/mount
cd /srv/vendor

# program prints its version. "program serve FILE" is a daemon that first writes FILE.
cat >program <<'END'
#!/bin/sh
[ "$1" = serve ] || { echo "${0##*/} 1.0"; exit; }
[ -z "$2" ] || echo ready >"$2"
exec sleep infinity
END
chmod 755 program
mkdir -p tool/bin tool/lib tool/man
cp program tool/bin/tool
echo '.TH TOOL 1' >tool/man/tool.1
for n in $(seq 30); do echo $n >tool/lib/module$n; done
ln -s module1 tool/lib/default
tar czf tool.tar.gz tool

# package NAME starts a package with a program in the directory NAME.
package() {
	mkdir -p "$1/DEBIAN" "$1/usr/bin"
	cp program "$1/usr/bin/$1"
	printf 'Package: %s\nVersion: 1.0\nArchitecture: all\nMaintainer: Nobody <nobody@localhost>\nDescription: a package of a test\n' "$1" >"$1/DEBIAN/control"
	for script in postinst prerm postrm; do
		printf '#!/bin/sh\nset -e\n' >"$1/DEBIAN/$script"
		chmod 755 "$1/DEBIAN/$script"
	done
}

# unit PACKAGE UNIT LINES adds a unit.
unit() {
	mkdir -p "$1/lib/systemd/system"
	printf "[Service]\n$3\n[Install]\nWantedBy=multi-user.target\n" >"$1/lib/systemd/system/$2"
}

# started NAME LINES adds a service that the package enables, starts and stops, as debhelper has it.
started() {
	unit "$1" "$1.service" "$2"
	echo "deb-systemd-helper enable $1.service; systemctl daemon-reload; deb-systemd-invoke restart $1.service" >>"$1/DEBIAN/postinst"
	echo "[ \$1 != remove ] || deb-systemd-invoke stop $1.service" >>"$1/DEBIAN/prerm"
	echo "[ \$1 != purge ] || deb-systemd-helper purge $1.service" >>"$1/DEBIAN/postrm"
}

package engine
echo 'getent group engine >/dev/null || groupadd --system engine' >>engine/DEBIAN/postinst
unit engine engine.service 'RuntimeDirectory=engine\nExecStart=/usr/bin/engine serve /run/engine/socket'

package mesh
started mesh 'StateDirectory=mesh\nExecStart=/usr/bin/mesh serve /var/lib/mesh/state'

package proxy
mkdir -p proxy/etc/proxy
echo ':80' >proxy/etc/proxy/Proxyfile
echo /etc/proxy/Proxyfile >proxy/DEBIAN/conffiles
echo 'getent passwd proxyd >/dev/null || useradd --system --create-home --home-dir /var/lib/proxy --groups www-data proxyd
install -d -o proxyd -g proxyd /var/log/proxy' >>proxy/DEBIAN/postinst
started proxy 'User=proxyd\nExecStart=/usr/bin/proxy serve /var/log/proxy/access.log'

package runtime
echo 'update-alternatives --install /usr/bin/js js /usr/bin/runtime 50' >>runtime/DEBIAN/postinst
echo 'update-alternatives --remove js /usr/bin/runtime' >>runtime/DEBIAN/prerm

package monitor
echo 'getent passwd monitor >/dev/null || useradd --system monitor
setcap cap_dac_read_search+ep /usr/bin/monitor' >>monitor/DEBIAN/postinst
started monitor 'User=monitor\nCacheDirectory=monitor\nExecStart=/usr/bin/monitor serve /var/cache/monitor/metrics'

package editor
unit editor editor@.service 'User=%%i\nExecStart=/usr/bin/editor-server serve'
mv editor/usr/bin/editor editor/usr/bin/editor-server

package tunnel
unit tunnel tunnel@.service 'ExecStartPre=/usr/bin/test -s /etc/tunnel/%%i.conf\nExecStart=/usr/bin/tunnel serve'

package sqld
echo 'getent passwd sqld >/dev/null || useradd --system sqld
install -d -o sqld -g sqld /var/lib/sqld' >>sqld/DEBIAN/postinst
started sqld 'User=sqld\nRuntimeDirectory=sqld\nExecStart=/usr/bin/sqld serve /run/sqld/socket'

package httpd
started httpd 'ExecStart=/usr/bin/httpd serve'

for name in engine mesh proxy runtime monitor editor tunnel sqld httpd; do
	dpkg-deb -Znone --build $name apt/${name}_1.0_all.deb
done

# A package that only adds the repository. The test puts the key in, and builds it.
mkdir -p source/DEBIAN source/etc/apt/keyrings source/etc/apt/sources.list.d
sed 's/^Package: .*/Package: monitor-repo/' monitor/DEBIAN/control >source/DEBIAN/control
echo 'deb [signed-by=/etc/apt/keyrings/monitor.asc] @VENDOR@/apt ./' >source/etc/apt/sources.list.d/monitor.list

if command -v git; then
	git init -q -b main checkout
	echo 'tool() { echo "tool 1.0"; }' >checkout/tool.sh
	cp -a tool/bin checkout
	git -C checkout add .
	git -C checkout -c user.name=a -c user.email=a@localhost commit -qm first
	git clone -q --bare checkout tool.git
	git -C tool.git update-server-info
fi
