// Package dpkg reads dpkg's database, apt's marks and package files. No other package parses them.
//
// A Package comes from one of three sources:
//
//   - Query and NewDatabase ask dpkg-query, which also knows the work that an interrupted dpkg has not yet written to its
//     status file (database.go).
//   - ReadInventory parses the status file, so it works on a copy of the host, where no command runs (inventory.go).
//   - ReadDeb and ParsePackage parse the control fields of a package that is not installed (deb.go, package.go).
//
// info.go and shipment.go read the files of each package, files.go the lists that all packages share. graph.go follows
// dependencies. predict.go writes the status that a run will leave, for apt to simulate on.
//
// The package changes nothing on a host, except that Lock creates dpkg's lock files.
package dpkg
