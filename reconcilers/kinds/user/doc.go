// Package user implements the kinds "user" and "group", which manage the host's local accounts. A user includes its
// group memberships, the home that golem created for it, its SSH keys and its systemd linger.
//
// # Files
//
// Both kinds are built on package single. A run handles a user in this order:
//
//   - user.go declares, reads and validates the arguments.
//   - state.go reads the user's lines in the account files, and its home.
//   - want.go plans the state of a declared user, with fields.go, memberships.go, numbers.go, home.go, ageing.go and keys.go.
//     absent.go plans ensure = "absent", and undeclare.go the removal from the scroll.
//   - handover.go plans the home once the run's earlier changes are known: earlier glyphs may have created the directory,
//     and others may still need it.
//   - enact.go applies the change, with the host's tools (useradd, usermod, …) where they give the exact result.
//     merge.go corrects the remaining lines, and write.go writes them under the tools' own lock.
//
// group.go implements groups. linger.go and linger_units.go implement linger. leaver.go watches the keys of a user whose
// account has been closed. health.go has the checks of golem status.
//
// # Invariants
//
//   - golem never changes a uid or a group's gid, because files would keep the old number.
//   - It changes single fields of single lines, and preserves other people's changes.
//   - An undo removes an account only if golem created it and nothing uses it (in_use.go). A user that must stay is
//     closed (disabled), and the journal remembers that (closed.go, rights.go, undo_used.go).
//   - It writes no keys where the user may have planted a link (keys.go).
//   - Journals store userState and groupState, so their JSON must not change.
//
// Package passwd reads the account files, for these kinds and for all others.
//
// # Tests
//
// enginetest/law_test.go applies, undoes and interrupts random scrolls with fake tools. e2e/users/user_test.go uses the tools of a
// real host.
package user
