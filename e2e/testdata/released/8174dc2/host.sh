# A host with podman as its people left it, before the first golem. Its archive has the packages
# found and daemon, each with a service that sleeps.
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
git init -q -b main /srv/repo/app.git
cd /srv/repo/app.git
for version in 1 2 3; do
  echo "$version" >index
  git add index
  git -c user.name=a -c user.email=a@b commit -q -m "$version"
  git tag "v$version"
done
