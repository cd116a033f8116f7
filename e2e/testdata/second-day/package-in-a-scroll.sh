# A captured command with a package changes, with each on_change, after dpkg has worked and data was written.
# slow: it runs golem many times
for how in replace rerun; do
	for version in 1 2; do
		deb shop $version
		scroll <<END
command "shop" {
  run       = ["dpkg", "-i", "/var/cache/apt/shop.deb"]
  env       = { VERSION = "$version" }
  capture   = true
  units     = true
  on_change = "$how"
}
END
		g apply /root/site
		runs shop $version
		is "$(ls /usr/share/shop | xargs)" "only-$version version"
		echo $version >>/var/lib/shop/db
		[ $version = 2 ] || dpkg -i /srv/repo/unrelated_1.0_all.deb
		golem plan /root/site | grep 'No changes'
	done
	is "$(dpkg --audit; dpkg --verify shop)" ''
	g destroy --name web
	is "$(sed -n "\,/var/lib/dpkg,p" $said)" ''
	is "$(xargs </var/lib/shop/db)" '1 2'
	dpkg -s unrelated | grep 'ok installed'
	dpkg --purge unrelated
	rm -r /var/lib/shop
	rm -f /run/shop.runs # the undo of a live run has removed it
done
rm -r /root/site
