# The plan shows capabilities and ACLs before other files, and golem puts them in place and undoes them.
cp /bin/true /srv/zold
g try --name r -- sh -ec 'echo a >/etc/a; echo x >>/etc/hosts; cp /bin/true /srv/znew; setcap cap_net_raw+ep /srv/znew; setfacl -m u:ann:rw /srv/zold
mkdir /srv/zdir; setfacl -d -m u:ann:rwx /srv/zdir'
says 'capabilities cap_net_raw'
says 'user:ann:rw'
is "$(grep -oE '/(etc/(a|hosts)|srv/z[a-z]+)\b' <(grep -E '^ +[+~] /' $said) | cut -c2-4 | uniq | xargs)" 'srv etc'
getcap /srv/znew | grep cap_net_raw
getfacl -p /srv/zold /srv/zdir | grep -c ann | grep 2
g destroy --name r
is "$(getfacl -ps /srv/zold)" ''
rm /srv/zold
