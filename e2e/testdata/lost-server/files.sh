# Writes a Maildir, a share with ACLs, a SQLite file, and the data of the compose project.
useradd bob
mkdir -p /var/vmail/bob/cur /var/vmail/bob/new /srv/share/team
for n in $(seq 1000); do echo "Subject: $n" >"/var/vmail/bob/cur/$n.host:2,S"; done
chown -R mail: /var/vmail/bob
cd /srv/share
echo salaries | install -g staff -m 600 /dev/stdin private
setfacl -m u:bob:rw private
setfacl -d -m g:bob:rx team
setfattr -n user.origin -v scanner private
ln private team/link
sqlite3 team/app.db "PRAGMA journal_mode = WAL; CREATE TABLE notes AS SELECT 'in SQLite'"
echo 'in the volume' >/var/lib/docker/volumes/notes_data/_data/note
echo 'beside the project' >/srv/notes/files/note
