// Package adopt declares what is already on a host. It only reads. The command "golem adopt" is its only
// user.
//
//   - Adopt (adopt.go) returns the glyph that declares one thing just as it is, so that applying
//     it changes nothing.
//   - Compose (compose.go) looks through a whole Debian host for what differs from its packages, and returns the Draft of a scroll
//     (draft.go). Scan (scan.go) is only the first half: a list by kind.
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
// # How findings become a scroll
//
// Compose runs these steps in order (ADR 0095). What cannot be declared becomes a note.
//
//   - composefiles.go reads each file, and compares it with the shipped one (scanshipped.go, internal/edits).
//   - composeleaves.go gives each finding the leaf of its program.
//   - composereferences.go follows the paths that settings name (composenamed.go), to sites, programs and their directories.
//     composetrees.go tells people's files from programs' data there.
//   - composecompiled.go replaces compiled tables by commands, and composedatabases.go adds databases and their users.
//   - composeservices.go adds services and their triggers, and composepackages.go the packages that each leaf needs.
//     composeinstall.go adds debconf's answers, and says where apt is to skip recommended packages.
//   - composespell.go writes each text into the scroll, beside it, or into a variable (internal/secrets).
//     composesuspects.go lists the places that may still hold a secret.
//
// scanscope.go keeps all steps away from excluded paths and network file systems. composeincluded.go adds the paths of --include.
// scanlinks.go resolves the paths that flags and settings name through a link.
//
// # Tests
//
// law_test.go adopts random things and applies them. adopt_test.go and scan*_test.go in e2e/host scan real hosts.
package adopt
