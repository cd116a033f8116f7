// Package adopt writes glyphs for the resources that already exist on a host. It never changes the host. The command
// "golem adopt" is its only user.
//
//   - Adopt (adopt.go) returns the glyph for one resource in its current state, so applying the glyph changes nothing.
//   - Compose (draft_build.go) scans a whole Debian host for differences from its packages, and returns the Draft of a
//     scroll (draft.go). It is unrelated to docker compose. Scan (scan.go) only lists the differences.
//
// # The scan
//
// Maintainer scripts create files, accounts and links that dpkg does not list. The scan attributes a resource to a
// package if it was written while dpkg ran (scan_log.go), is a copy of a package's sample, or is mentioned in a
// maintainer script (scan_read.go). Everything else counts as made by hand:
//
//   - scan_accounts.go finds users, groups and memberships.
//   - scan_files.go finds files in /etc and /usr/local, scan_added.go files added to packages' directories, and
//     scan_changed.go changed files and directories of packages.
//   - scan_units.go finds units that somebody enabled, disabled or masked.
//   - scan_containers.go finds containers, networks and compose projects.
//
// # The draft
//
// Compose runs these steps in order (docs/design/adopt.md). A difference that cannot be declared becomes a remark, which is a
// comment at the end of the scroll (Draft.Notes).
//
//   - draft_files.go reads each file, and compares it with the package's version (scan_shipped.go, package edits).
//   - draft_projects.go handles the files of compose projects.
//   - draft_leaves.go assigns each item to the leaf of its program.
//   - draft_references.go follows the paths that configuration files mention (draft_mentions.go) to sites and
//     applications. draft_trees.go separates hand-written files from data there.
//   - draft_compiled.go replaces compiled tables by commands, and draft_databases.go adds databases and their users.
//   - draft_services.go adds services and their triggers, and draft_packages.go the packages that each leaf needs.
//     draft_install.go adds debconf answers and recommends = false.
//   - draft_contents.go writes each file's content inline, beside the scroll, or into a variable (package secrets).
//     draft_suspects.go lists the places that may still hold a secret.
//
// scan_scope.go keeps all steps away from excluded paths and network file systems. draft_included.go adds the paths of
// --include. scan_links.go resolves symlinks in the paths from flags and settings.
//
// # Tests
//
// law_test.go adopts random resources and applies them. adopt_test.go and scan*_test.go in e2e/adopt scan booted hosts.
package adopt
