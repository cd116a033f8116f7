# A host with podman as its people left it, before the first golem. Its archive has the packages
# found and daemon, each with a service that sleeps.
DEBIAN_FRONTEND=noninteractive apt-get install -y found
mkdir -p /etc/containers/networks /srv/found/deep tool-1/bin
echo data >/srv/found/deep/file
chmod 640 /srv/found/deep/file
useradd --comment Found --create-home --shell /bin/sh ada
printf '#!/bin/sh\n' >tool-1/bin/tool
tar -czf tool.tar.gz tool-1
rm -r tool-1
