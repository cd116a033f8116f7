# Prints all that files.sh wrote, with owners by name.
sqlite3 /srv/share/team/app.db 'PRAGMA integrity_check; SELECT * FROM notes'
set -- /var/vmail /srv/share /srv/notes/files /var/lib/docker/volumes/notes_data/_data
find "$@" -printf '%p %y %m %u %g\n' -type f ! -name app.db -printf '%p %n %T@\n' -exec md5sum {} + | sort
getfacl -p /srv/share/private /srv/share/team /srv/share/team/app.db
getfattr -d --absolute-names /srv/share/private
