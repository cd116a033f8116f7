// Package passwd reads local users and groups, for the kinds in package accounts and for every kind that names an owner.
//
//   - files.go reads the account files, and lock.go takes their lock.
//   - planned.go resolves the user or group that a glyph names, even if the run has yet to create it.
//   - run_as.go returns the credentials that a command needs to run as a user.
//   - processes.go lists the running processes with their accounts.
package passwd
