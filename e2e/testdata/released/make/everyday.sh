# Things that are only to be absent, or only in part as declared, and values from the host. $GOLEM is golem's path, and
# found.sh has run.
export GOLEM_STATE="$PWD/state/planroom.db"

tar -C tree/etc -cf scrolls/everyday/part.tar app/app.env app/app.toml
"$GOLEM" apply --root tree --auto-approve --var version=1 scrolls/everyday
echo 'somebody wrote it anew' >tree/etc/issue
"$GOLEM" apply --root tree --auto-approve scrolls/everyday
