# Repacks each package of the tree's own archive with zstd, as Ubuntu's are packed.
for deb in /srv/repo/*.deb; do
	if head -c 100 "$deb" | grep -aq control.tar.zst; then continue; fi
	dpkg-deb --raw-extract "$deb" /tmp/unpacked
	dpkg-deb --nocheck -Zzstd -z1 --build /tmp/unpacked "$deb"
	rm -r /tmp/unpacked
done
