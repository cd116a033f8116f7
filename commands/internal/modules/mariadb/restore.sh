#!/bin/bash
# Managed by golem. "golem-mariadb-restore DATABASE FILE" saves a database, and then replaces it with a dump.
#
# The dump is loaded into a new database. MariaDB cannot rename a database, so one RENAME TABLE exchanges all tables.
# Views, triggers, routines and events ("objects" below) cannot move, so they are dropped and created again.
set -euo pipefail
shopt -s inherit_errexit
umask 077
export LC_ALL=C

fail() {
	echo "$*" >&2
	exit 1
}

[ $# = 2 ] || fail "usage: golem-mariadb-restore DATABASE FILE"
[ "$EUID" = 0 ] || fail "Run this as root."
database=$1 file=$2
[[ $database =~ ^[A-Za-z_][A-Za-z0-9_-]*$ ]] || fail "$database is not the name of a database."
[ -f "$file" ] || fail "There is no file $file."

dumps=/var/backups/mariadb/$database
now=$(date --utc +%Y%m%d_%H%M%S_%3N)
new=golem_restoring_$(md5sum <<<"$database" | cut -c-16)
old=${database:0:36}_before_$now
saved=$dumps/before-restore-$now.sql.gz

# The caller's MYSQL_HOST and the like must not choose another server.
client() { env -i HOME=/root PATH=/usr/bin:/bin "$1" --default-character-set=utf8mb4 --max-allowed-packet=1G --comments "${@:2}"; }
sql() { client mariadb --batch --raw --skip-column-names --skip-force "$@"; }
query() { sql information_schema -e "$1"; }
dump() { client mariadb-dump --single-transaction --hex-blob "$@"; }
read_file() { gzip -dcf <"$file"; }

# quoted COLUMN prints SQL for the column's value as an identifier.
quoted() { echo "'\`', REPLACE($1, '\`', '\`\`'), '\`'"; }

views_of() { echo "TABLES WHERE TABLE_SCHEMA = '$1' AND TABLE_TYPE = 'VIEW'"; }
# A view whose table is gone cannot be dumped. It must not stop the restore of that table, so it is neither saved nor dropped.
valid_views_of() { echo "$(views_of "$1") AND TABLE_NAME IN (SELECT TABLE_NAME FROM COLUMNS WHERE TABLE_SCHEMA = '$1')"; }

dump_tables() {
	local lines options
	lines=$(query "SELECT CONCAT('--ignore-table=$1.', TABLE_NAME) FROM $(views_of "$1")")
	mapfile -t options < <(printf %s "$lines")
	dump --skip-triggers "${options[@]}" "$@"
}

dump_objects() {
	local lines views
	dump_tables "$1" --no-data --no-create-info --triggers --routines --events | sed "s/^ALTER DATABASE \`$1\`/ALTER DATABASE/"
	lines=$(query "SELECT TABLE_NAME FROM $(valid_views_of "$1")")
	mapfile -t views <<<"$lines"
	[ -z "$lines" ] || dump --no-data -- "$1" "${views[@]}"
}

# object_drops DATABASE prints the statements that drop its objects.
object_drops() {
	query "SELECT CONCAT('DROP EVENT ', $(quoted EVENT_NAME), ';') FROM EVENTS WHERE EVENT_SCHEMA = '$1';
		SELECT CONCAT('DROP VIEW ', $(quoted TABLE_NAME), ';') FROM $(valid_views_of "$1");
		SELECT CONCAT('DROP ', ROUTINE_TYPE, ' ', $(quoted ROUTINE_NAME), ';') FROM ROUTINES WHERE ROUTINE_SCHEMA = '$1';
		SELECT CONCAT('DROP TRIGGER ', $(quoted TRIGGER_NAME), ';') FROM TRIGGERS WHERE TRIGGER_SCHEMA = '$1'"
}

# moves FROM TO prints a clause of RENAME TABLE for each table.
moves() {
	query "SELECT CONCAT('\`$1\`.', $(quoted TABLE_NAME), ' TO \`$2\`.', $(quoted TABLE_NAME), ',')
		FROM TABLES WHERE TABLE_SCHEMA = '$1' AND TABLE_TYPE <> 'VIEW'"
}

# A column's default names its sequence with the database, so that sequence must exist before the dump can load.
create_sequences() {
	read_file | sed -En "s/^  \`.* DEFAULT nextval\((\`$database\`\.\`[^\`]+\`)\).*/CREATE SEQUENCE IF NOT EXISTS \1;/p" | sql
}

account="QUOTE(User), IF(Host = '', '', CONCAT('@', QUOTE(Host)))"

drop_new() {
	query "DROP DATABASE IF EXISTS $new; SELECT CONCAT('REVOKE ALL ON $new.* FROM ', $account, ';') FROM mysql.db WHERE Db = '$new'" | sql
}

# A view loads only if its definer can read it, so the readers of the database can read the new one, too.
create_new() {
	query "CREATE DATABASE $new COLLATE $collation;
		SELECT CONCAT('GRANT SELECT', IF(Execute_priv = 'Y', ', EXECUTE', ''), ' ON $new.* TO ', $account, ';')
		FROM mysql.db WHERE '$database' LIKE Db AND Select_priv = 'Y'" | sql
}

# An object runs with the rights of its definer. A dump from another host or database names definers that have no rights here.
# definer_edits prints a script for sed that gives their objects to the database's user.
definer_edits() {
	local clause known owner named definer statement='^(/\*!|CREATE )'
	clause="CONCAT('DEFINER=', $(quoted User), '@', $(quoted Host))"
	known=$(query "SELECT $clause FROM mysql.user WHERE Select_priv = 'Y'; SELECT $clause FROM mysql.db WHERE '$database' LIKE Db;
		SELECT $clause FROM mysql.tables_priv WHERE Db = '$database'; SELECT $clause FROM mysql.roles_mapping")
	owner=$(query "SELECT $clause FROM mysql.db WHERE User = '$database' AND '$database' LIKE Db LIMIT 1")
	named=$(read_file | sed -En "\,$statement,"'s/.*(DEFINER=`[^`]*`@`[^`]*`).*/\1/p' | sort -u)
	while read -r definer; do
		[[ $known != *"$definer"* ]] || continue
		[ -n "$owner" ] || fail "The dump needs the user ${definer#*=}, who has no rights on $database."
		echo "${definer#*=} has no rights on $database, so ${owner#*=} becomes the definer of its objects." >&2
		echo "\,$statement,s/$(sed 's/[][\/.*+?^$(){}|]/\\&/g' <<<"$definer")/${owner//\//\\/}/"
	done <<<"$named"
}

load_new() {
	local broken edits
	edits=$(definer_edits)
	create_sequences
	# A table lock would shut that sequence out.
	read_file | sed -E -e "$edits" -e 's/^ALTER DATABASE `[^`]+`/ALTER DATABASE/; /^LOCK TABLES `.*` WRITE;$/d' | sql --binary-mode "$new"
	broken=$(query "SELECT TABLE_NAME FROM $(views_of "$new") EXCEPT SELECT TABLE_NAME FROM $(valid_views_of "$new")")
	[ -z "$broken" ] || fail "These views of the dump do not work: $broken"
	new_objects=$(dump_objects "$new")
	[[ $new_objects != *"\`$new\`."* ]] || fail "A view of the dump has a definer who cannot read all of $database. Grant that, or edit the dump."
	object_drops "$new" | sql "$new"
}

# save DATABASE dumps its tables, with the objects from before the restore.
save() {
	{
		dump_tables "$1"
		echo "$old_objects"
	} | gzip >"$dumps/unfinished"
	sync "$dumps/unfinished"
	mv "$dumps/unfinished" "$saved"
	sync "$dumps"
}

# An open transaction would hold the rename up. Error 1094 says that the connection has ended by itself.
end_connections() {
	query "SELECT CONCAT('BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1094 DO 0; KILL ', ID, '; END//')
		FROM PROCESSLIST WHERE DB = BINARY '$database'" | sql --delimiter=//
}

switch() {
	local clauses drops
	clauses=$(moves "$database" "$old" && moves "$new" "$database")
	drops=$(object_drops "$database")
	query "CREATE DATABASE \`$old\`"
	end_connections
	trap '' HUP INT TERM
	stage=switching
	sql "$database" <<<"SET lock_wait_timeout = 60; $drops ${clauses:+RENAME TABLE ${clauses%,};}
$new_objects"
	stage=switched
	trap - HUP INT TERM
}

report_failure() {
	local left
	rm -f "$dumps/unfinished"
	case $stage in
	switched) fail "$database is restored. Its earlier tables stay on the server, in the database $old." ;;
	switching)
		if ! { left=$(moves "$new" "$database") && [ -n "$left" ] && { object_drops "$database" && echo "$old_objects"; } | sql "$database"; }; then
			fail "The restore is not whole: views, triggers, routines or events may be missing. Run it again, or restore $saved."
		fi
		query "DROP DATABASE \`$old\`"
		;;
	esac
	drop_new || true # the next restore drops it
	fail "Nothing was restored: $database is as it was."
}

# mariadb loads a dump that ends between two statements without a complaint.
[[ $({ read_file 2>/dev/null || printf '\ndamaged\n'; } | tail -n 1 | tr -d '\0') = '-- Dump completed'* ]] ||
	fail "Nothing was restored: $file is not a whole dump of mariadb-dump."
[ "$(read_file | grep -aciE '^(/\*![0-9]+ )?(USE `|USE [^ ]+;|(CREATE|DROP) DATABASE )')" = 0 ] ||
	fail "Nothing was restored: $file chooses its own database. Make a dump without --databases."
collation=$(query "SELECT DEFAULT_COLLATION_NAME FROM SCHEMATA WHERE SCHEMA_NAME = '$database'") || collation=
[ -n "$collation" ] || fail "Nothing was restored: found no database $database. golem apply starts the server and creates the database."

mkdir -p "$dumps"
exec 9<"$dumps"
flock --nonblock 9 || fail "Nothing was restored: a dump or another restore of $database is running."

stage=loading
trap report_failure EXIT
drop_new
create_new
load_new
old_objects=$(dump_objects "$database")
save "$database"
switch
save "$old" # again, for the rows that were written during the first save
drop_new
query "DROP DATABASE \`$old\`"
trap - EXIT
echo "$database is restored. To get its earlier data back, run:"
echo "  golem-mariadb-restore $database $saved"
