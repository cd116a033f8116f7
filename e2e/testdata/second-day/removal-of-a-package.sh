# A tried purge comes back with its edited configuration. Two tries with packages are destroyed oldest first.
# slow: it runs apt four times
deb shop 1
dpkg -i /var/cache/apt/shop.deb
echo edited >>/etc/shop/conf
g try --name gone -- apt-get purge -y -qq shop
says '- package shop'
g destroy --name gone
grep edited /etc/shop/conf
dpkg -s shop | grep 'ok installed'
systemctl stop shop
dpkg --purge shop
systemctl daemon-reload
rm -r /var/lib/shop /run/shop.runs

g try --name one -- apt-get install -y -qq unrelated
g try --name two -- apt-get install -y -qq prerequisite
g destroy --name one
dpkg -s prerequisite | grep 'ok installed'
g destroy --name two
