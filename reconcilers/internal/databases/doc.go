// Package databases keeps the databases and users of the host's PostgreSQL and MariaDB servers.
//
//   - kind.go and address.go declare the two kinds, and name their resources.
//   - database.go and user.go decide what becomes of each; drop.go and user_enact.go carry that out. They know no SQL.
//   - refuse.go finds at plan what a server would refuse during the run.
//   - server.go has the interface to a server, and reads its catalog once for all glyphs.
//   - postgresql*.go and mariadb*.go implement it through the server's own client.
//
// These rules always hold. Only a database that golem created is dropped, and only if it is empty or its dump is in the
// backups. A password never leaves golem; the server gets its hash, on standard input. Only grants that golem gave are
// revoked. ADR 0053 has the reasons.
//
// conformance_test.go tests the decisions on a server in memory. The SQL is tested on real servers, in
// e2e/host/database*_test.go.
package databases
