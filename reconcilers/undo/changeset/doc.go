// Package changeset undoes the file changes of another program, like an installer or apt.
//
// A change set, or set, lists the paths that one program changed, each with its state before and after. It may come from
// a copy of the host or from watching the program. The undo is planned against the host's current state, so that later
// changes by others survive.
//
// # Files
//
//   - path.go and list.go define the set and its storage. strays.go adds the paths that the program's services created.
//   - plan.go plans the undo, a Return. data.go finds the data to keep, and accounts.go the accounts to keep.
//     dumps.go finds the dumps to keep. observe.go reads the paths, and classes.go classifies them by their names.
//   - revert.go reverts the program's change of one path. merge_structure.go, merge_lines.go and merge_blocks.go do that
//     for text files, and merge_table.go for files of named entries, like /etc/passwd. generated.go reruns the tool
//     that generates a file instead.
//   - accounts_used.go finds the accounts that are in use, and runtime.go the runtime files that others use.
//   - follow.go finds the originals that packages have replaced. accounts_back.go restores removed accounts.
//   - packages.go has the rules for a set's packages, and keys.go those for private keys and for the files that package scripts created.
//   - declared.go has the rules for paths that a glyph manages, too. readback.go checks an applied undo.
//   - overlap.go passes a set's originals to newer sets that changed the same paths. kinds.go finds such sets among
//     other kinds, and rebase.go reorders them when a program runs again.
//   - units.go stops the services whose files are removed. undo.go and put.go apply a Return, and text.go describes it.
//
// # Invariants
//
//   - A data directory is either kept whole or backed up whole. In both cases, the program loses its privileges.
//   - Content that others wrote stays in place, or is listed in Return.Backups. Caches are the exception, but not a private key in one.
//   - An undo may follow an interrupted change, and may run twice.
//   - Journals store Path and List, so their JSON must not change.
//
// # Tests
//
// The tests here undo sets on a file tree. Package capture has the laws over random scripts, and
// e2e/capture/change_sets_test.go has real programs on a booted host.
package changeset
