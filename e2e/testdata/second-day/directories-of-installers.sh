# Directories come with odd spellings, in place of files, and by a rename of one that the host has.
mkdir -p /srv/app/lib
echo old | tee /srv/app/lib/a >/srv/was-a-file
for live in '' --live; do
	g try $live --name d -- bash -ec 'install -c -d -m 777 //usr/local/var/run/watcher
runuser -u ann -- sh -ec "mkdir -p ~ann/lisp/a/../b/latex; install -c -m 644 /etc/hosts ~ann/lisp/b/latex"
rm /srv/was-a-file; mkdir /srv/was-a-file; echo x >"/srv/was-a-file/two
lines"
perl -e "rename q(/srv/app), q(/srv/app.old) or die \$!"; mkdir /srv/app; ln /srv/app.old/lib/a /srv/app/a'
	is "$(stat -c %a /usr/local/var/run/watcher; stat -c %U ~ann/lisp/b/latex/hosts; stat -c %h /srv/app/a; cat /srv/app.old/lib/a /srv/was-a-file/*)" $'777\nann\n2\nold\nx'
	g destroy --name d
	is "$(cat /srv/app/lib/a /srv/was-a-file | xargs)" 'old old'
done
rm -r /srv/app /srv/was-a-file
