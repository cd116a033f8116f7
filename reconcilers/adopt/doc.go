// Package adopt declares what is already on a host. It only reads. The command "golem adopt" is its only
// user.
//
//   - Adopt (adopt.go) returns the glyph that declares one thing just as it is, so that applying
//     it changes nothing.
//   - Scan (scan.go) looks through a whole Debian host for what differs from its packages, and proposes what
//     to adopt.
//
// # How a scan tells packages from people
//
// Scripts of packages make files, accounts and links of which no list tells. So the scan takes for a
// package's what was written while dpkg worked (scanlog.go), is a copy of a package's sample, or is named in a
// script (scanread.go reads all of that). Everything else was made by hand:
//
//   - scanaccounts.go finds users, groups and memberships.
//   - scanfiles.go finds files in /etc and /usr/local, scanadded.go those among the files of packages, and
//     scanchanged.go files and directories of packages that changed.
//   - scanunits.go finds units that are not enabled as their packages left them.
//   - scancontainers.go finds containers and networks.
//
// What differs but cannot be declared, or is secret, becomes a note.
//
// # Tests
//
// law_test.go adopts random things and applies them. e2e/host/adopt_test.go scans a real host.
package adopt
