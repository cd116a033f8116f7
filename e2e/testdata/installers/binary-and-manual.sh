# Modelled on rclone's: unpacks an archive, renames a binary into place, and adds a manual page.
# slow: quick scripts have its steps
# shows: + /usr/bin/syncer
# works: syncer | grep 1.0
set -e
work=$(mktemp -d)
cd "$work"
curl -fsSO @VENDOR@/tool.tar.gz
tar xzf tool.tar.gz
cp tool/bin/tool /usr/bin/syncer.new
chown root:root /usr/bin/syncer.new
mv /usr/bin/syncer.new /usr/bin/syncer
mkdir -p /usr/local/share/man/man1
cp tool/man/tool.1 /usr/local/share/man/man1/syncer.1
rm -r "$work"
