# A package gets a newer version by the same --name, goes back, and is destroyed. Its data and an edit survive all that.
# slow: it runs golem many times
for live in '' --live; do
	deb shop 1
	g try $live --name shop -- dpkg -i /var/cache/apt/shop.deb
	runs shop 1
	echo rows >/var/lib/shop/db
	echo edited >>/etc/shop/conf

	deb shop 2
	g try $live --name shop -- dpkg -i /var/cache/apt/shop.deb
	says '~ package shop 1 → 2'
	runs shop 2
	grep edited /etc/shop/conf
	test ! -e /usr/share/shop/only-1
	echo more >>/var/lib/shop/db

	g rollback --name shop
	runs shop 1
	is "$(dpkg-query -W -f '${Version}' shop; dpkg --audit; ls /usr/share/shop | xargs)" '1only-1 version'
	grep edited /etc/shop/conf

	g destroy --name shop
	says 'Data that stays /var/lib/shop'
	is "$(xargs </var/lib/shop/db)" 'rows more'
	rm -rf /var/lib/shop /run/shop.runs /etc/shop
done
