// Package database implements the kinds "database" and "database_user" for the host's PostgreSQL and MariaDB servers.
//
//   - kind.go and address.go declare and read the arguments of the two kinds, and name their resources.
//   - database.go, drop.go, user.go, user_remove.go and user_enact.go plan and apply the changes. They contain no SQL.
//   - purge.go verifies ("proves") a dump in a temporary server (sandbox.go). aside.go drops the renamed database at the
//     end of the run.
//   - undrop.go undoes a drop in a failed leaf; restore.go loads the dump in a rollback.
//   - backup.go lists the servers for `golem restic` and the modules. dump.go repeats a dump until no table changes under it.
//     load.go loads a scratch database, load_swap.go puts it in place, and verify.go tries both in a temporary server.
//     fill.go runs a pending restore in a step.
//   - locate.go recognizes a server whose port has changed.
//   - refuse.go detects, while planning, the changes that a server would reject.
//   - server.go has the interface to a server, and reads its catalog once for all glyphs.
//   - postgresql*.go and mariadb*.go implement that interface with the server's own client program. mariadb_scan.go
//     tells the names in a dump from its statements.
//
// golem drops a database only if it created it, and only if the database is empty or has a verified dump in the backups.
// A password never leaves golem; the server gets its hash, on standard input. golem revokes only its own
// grants. docs/design/databases.md has the reasons.
//
// conformance_test.go tests the decisions against an in-memory server. The tests in e2e/databases run the SQL on real
// servers.
package database
