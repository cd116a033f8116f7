#!/bin/bash
# Managed by golem. "golem-postgresql-restore DATABASE FILE" replaces a database with a dump, or changes nothing.
#
# The dump is loaded into a new database. One transaction then renames both, so the present data is never overwritten.
set -euo pipefail
umask 077

fail() {
	echo "$*" >&2
	exit 1
}

[ $# = 2 ] || fail "usage: golem-postgresql-restore DATABASE FILE"
[ "$EUID" = 0 ] || fail "Run this as root."
database=$1 file=$2
[[ $database =~ ^[A-Za-z_][A-Za-z0-9_-]*$ ]] || fail "$database is not the name of a database."
[ -f "$file" ] || fail "There is no file $file."

dumps=/var/backups/postgresql/$database
now=$(date --utc +%Y%m%d_%H%M%S_%3N)
new=golem_restoring_$(md5sum <<<"$database" | cut -c-16)
old=${database:0:36}_before_$now
saved=$dumps/before-restore-$now.dump
foreign_hint="The README of the module postgresql shows how to convert it."

# The caller's PGHOST and the like must not choose another server.
as_postgres() { runuser -u postgres -- env -i -C / PATH=/usr/bin:/bin PGOPTIONS=--client-min-messages=warning "$@"; }

sql() { as_postgres psql -XAtq -v ON_ERROR_STOP=1 "$@"; }

drop_new() { sql -c "DROP DATABASE IF EXISTS $new WITH (FORCE)"; }

# for_new PATTERN prints the statements about a database that match, with the name of the new one.
for_new() { sed -En "/^($1)/s/DATABASE (\"[^\"]*\"|[^ ]+) /DATABASE $new /p"; }

# created prints the name and the owner of the database that some statements create.
created() { sed -En 's/^ALTER DATABASE (.*) OWNER TO (.*);$/\1 \2/p'; }

# create_new gives the new database the encoding, owner, rights and comment of the present one.
create_new() {
	for_new 'CREATE DATABASE|ALTER DATABASE [^ ]+ (OWNER|CONNECTION)|(GRANT|REVOKE) .* ON DATABASE' <<<"$present" | sql
	sql <<<"SELECT format('COMMENT ON DATABASE $new IS %L', shobj_description(oid, 'pg_database')) FROM pg_database WHERE datname = '$database' \gexec"
}

# The dump's settings come last, because one like statement_timeout would disturb the steps before.
load_new() {
	as_postgres pg_restore --single-transaction --dbname="$new" <"$file"
	sql --dbname="$new" -c ANALYZE
	for_new 'ALTER (ROLE .* IN )?DATABASE [^ ]+ SET ' <<<"$dumped" | sql
}

# refuse_foreign_tables fails if the new database has tables, and its owner can write to none.
refuse_foreign_tables() {
	local can_write
	can_write=$(sql --dbname="$new" -c "SELECT bool_or(has_table_privilege(datdba, relid, 'INSERT'))
		FROM pg_stat_user_tables, pg_database WHERE datname = '$new'")
	[ "$can_write" != f ] || fail "The user $owner could not use the tables of this dump. $foreign_hint"
}

# A client may connect again just before the rename locks it out, so there are several attempts.
switch() {
	sql <<SQL
SET synchronous_commit = on;
DO \$\$ BEGIN
  FOR attempt IN 1..12 LOOP
    BEGIN
      PERFORM pg_stat_clear_snapshot();
      PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname IN ('$database', '$new');
      ALTER DATABASE "$database" RENAME TO "$old";
      ALTER DATABASE $new RENAME TO "$database";
      RETURN;
    EXCEPTION WHEN object_in_use THEN
      IF attempt = 12 THEN RAISE; END IF;
    END;
  END LOOP;
END \$\$
SQL
}

save_old() {
	as_postgres pg_dump --format=custom --file="$dumps/unfinished" --dbname="$old"
	as_postgres mv "$dumps/unfinished" "$saved"
	sync "$saved" "$dumps"
}

# report_failure asks the server how far the restore came.
report_failure() {
	rm -f "$dumps/unfinished"
	drop_new || true # the next restore drops it
	case $(sql -c "SELECT count(*) FROM pg_database WHERE datname = '$old'") in
	0) fail "Nothing was restored: $database is as it was." ;;
	1) fail "$database is restored. Its earlier data stays on the server, as the database $old." ;;
	*) fail "The server does not answer. If it has a database $old, then $database is restored; otherwise it is as it was." ;;
	esac
}

dumped=$(as_postgres pg_restore --create --use-list=/dev/null --file=- <"$file") ||
	fail "Nothing was restored: $file is not a whole dump of pg_dump --format=custom."
present=$(as_postgres pg_dump --create --schema-only --exclude-schema='*' --dbname="$database") ||
	fail "Nothing was restored. golem apply starts the server and creates the database."
read -r dumped_name dumped_owner <<<"$(created <<<"$dumped")"
read -r name owner <<<"$(created <<<"$present")"
if [ "$dumped_name" != "$name" ] && [ "$dumped_owner" != "$owner" ]; then
	fail "Nothing was restored: this is a dump of $dumped_name, whose tables the user $owner could not use. $foreign_hint"
fi

[ -d "$dumps" ] || install -d -o postgres -g postgres -m 700 "$dumps"
exec 9<"$dumps"
flock --nonblock 9 || fail "Nothing was restored: a dump or another restore of $database is running."

trap report_failure EXIT
drop_new
create_new
load_new
[ "$dumped_owner" = "$owner" ] || refuse_foreign_tables
switch
save_old
sql -c "DROP DATABASE \"$old\" WITH (FORCE)"
trap - EXIT
echo "$database is restored. To get its earlier data back, run:"
echo "  golem-postgresql-restore $database $saved"
