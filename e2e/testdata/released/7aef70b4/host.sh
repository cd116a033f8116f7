# A host with podman as its people left it, before the first golem. Its archive has the packages
# found and daemon, each with a service that sleeps; this script adds more.
DEBIAN_FRONTEND=noninteractive apt-get install -y found git locales
mkdir -p /etc/containers/networks /srv/found/deep tool-1/bin
echo data >/srv/found/deep/file
chmod 640 /srv/found/deep/file
useradd --comment Found --create-home --shell /bin/sh ada
printf '#!/bin/sh\n' >tool-1/bin/tool
tar -czf tool.tar.gz tool-1
rm -r tool-1
cp /usr/share/i18n/locales/C /usr/share/i18n/locales/en_NZ # localedef takes ten seconds for a real language
mkdir /srv/repo/more
: >/srv/repo/more/Packages
echo 'theirs' | tee /etc/found.list >/etc/found.old
mkdir -p /run/mount # the first mount makes it
echo 'theirs' >/etc/found.conf
printf '{\n  "server": {"port": 80, "name": "web"}\n}\n' >/etc/found.json
echo 'theirs' | tee /etc/found.short >/etc/found.shared

# deb NAME VERSION [FIELD]: a package with one file, and with the scripts that lie in deb/DEBIAN.
deb() {
  mkdir -p deb/DEBIAN "deb/usr/share/$1"
  echo "$2" >"deb/usr/share/$1/version"
  printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: a <a@b>\n%bDescription: %s\n' "$1" "$2" "${3:+$3\n}" "$1" >deb/DEBIAN/control
  chmod -R u=rwx,go=rx deb
  file="$1_$2_all.deb"
  dpkg-deb --build deb "/srv/repo/$file"
  { echo; cat deb/DEBIAN/control; echo "Filename: ./$file"; echo "Size: $(stat -c %s "/srv/repo/$file")"
    echo "SHA256: $(sha256sum <"/srv/repo/$file" | cut -d' ' -f1)"; } >>/srv/repo/Packages
  rm -r deb
}
for version in 1 2 3; do # its scripts leave a user, a line and files behind
  mkdir -p deb/DEBIAN
  cat >deb/DEBIAN/postinst <<END
#!/bin/sh -e
id scripted || useradd --system --user-group scripted
grep -qx scripted /etc/found.shared || echo scripted >>/etc/found.shared
mkdir -p /etc/scripted
echo $version >/etc/scripted/generated
ln -sfn generated /etc/scripted/link
END
  printf '#!/bin/sh\n[ "$1" != purge ] || rm -f /etc/scripted/link\n' >deb/DEBIAN/postrm
  deb scripted "$version.0" 'Depends: scripted-lib'
done
mkdir -p deb/DEBIAN # this one holds data
printf '#!/bin/sh -e\nmkdir -p /var/lib/store\necho rows >/var/lib/store/db\n' >deb/DEBIAN/postinst
printf '#!/bin/sh\n[ "$1" != purge ] || rm -rf /var/lib/store\n' >deb/DEBIAN/postrm
deb store 1.0
deb successor 1.0 'Conflicts: rival'
deb lean 1.0 'Recommends: extra'
for name in extra scripted-lib current rival old-a old-b own listed-a listed-b; do deb "$name" 1.0; done
cp /srv/repo/own_1.0_all.deb .
apt-get update

# Docker, and the source of a compose project.
systemctl start docker
tar -C /srv/repo/pod -cf - pod | docker import --change 'ENTRYPOINT ["/pod"]' - localhost/pod:1
mkdir shop
echo 'services: {web: {image: "localhost/pod:1", command: [serve, "80", "$WORD"], profiles: [web], network_mode: none}}' >shop/compose.yaml

# A user whose own systemd runs.
ln -sf systemd-logind.service /lib/systemd/system/dbus-org.freedesktop.login1.service
systemctl daemon-reload
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends libpam-systemd rival old-a old-b
systemctl start systemd-logind
useradd --create-home eve
loginctl enable-linger eve
systemctl start "user@$(id -u eve).service"

git init -q -b main /srv/repo/app.git
cd /srv/repo/app.git
for version in 1 2 3; do
  echo "$version" >index
  git add index
  git -c user.name=a -c user.email=a@b commit -q -m "$version"
  git tag "v$version"
done

systemctl start postgresql.service
(cd / && runuser -u postgres -- psql -Xq -c "CREATE USER found PASSWORD 'found'" -c 'CREATE DATABASE found')
