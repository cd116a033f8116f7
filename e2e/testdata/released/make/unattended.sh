# A host under the timer: version 2 fails its check, a person rolls version 3 back, and pauses the host.
# $GOLEM is golem's path, and found.sh has run.
export GOLEM_STATE="$PWD/state/planroom.db"
apply() { "$GOLEM" apply --root tree --auto-approve --no-repeat --var "version=$1" scrolls/unattended; }

apply 1
got=0 && apply 2 || got=$?
[ "$got" = 3 ]
apply 3
"$GOLEM" rollback --root tree --auto-approve --name unattended
"$GOLEM" pause --root tree 'version 3 is bad'
