# A rollback of a newer package, after an unrelated installation, leaves dpkg true to the files and forgets no package.
# slow: it runs golem many times
deb shop 1
g try --name shop -- dpkg -i /var/cache/apt/shop.deb
deb shop 2
g try --name shop -- dpkg -i /var/cache/apt/shop.deb
dpkg -i /srv/repo/unrelated_1.0_all.deb
g rollback --name shop
is "$(dpkg-query -W -f '${Version}' shop)" "$(cat /usr/share/shop/version)"
runs shop "$(cat /usr/share/shop/version)"
is "$(dpkg --audit; dpkg --verify shop)" ''
dpkg -s unrelated | grep 'ok installed'
g destroy --name shop
dpkg -s unrelated | grep 'ok installed'
dpkg --purge unrelated
rm -f /run/shop.runs # the undo of a live run has removed it
