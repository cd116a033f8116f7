// Package file implements the kinds "file", "directory" and "link", and applies the kinds "line", "region", "entry"
// and "fstab", which edit files that others own.
//
// Each path has one record in the journal, called its surface. The glyphs on a path are layers, from any leaf and any
// scroll: at most one base layer (a whole file, directory or link) or one metadata layer ("part": only a file's mode
// and owner), and any number of edits. Package edit implements an edit as two pure functions: Put applies it
// to a file's content, and Peel undoes it.
//
// docs/file-and-service.md follows one file through this package.
//
// # The parts of a turn
//
// A turn plans one leaf's change to one path (turn.go). Each of its parts returns a value that the later ones only read.
//
//   - The observer reads the path, and undoes golem's layers in memory (observe.go, peel.go, drift.go). It updates the original
//     when its package changes (packaged.go, provenance.go). Its result is observed (observed.go), from which refuse.go rejects
//     unsafe changes, and holds.go detects that nothing is to do.
//   - The builder applies the declared layers to the original (build.go). part.go has the metadata layer, and initial.go files with
//     overwrite = false. privileges.go withholds setuid from changed content. Its result is desired (desired.go).
//   - The describer words the difference for the plan (describe.go, judge*.go, remove.go, text.go). The redactor hides secrets
//     (visible.go).
//   - finish.go makes the step for the journal, and backups.go names the content that the step would lose.
//
// Many turns may edit one file. memo.go caches results for the same content and layers. anchors.go tracks the position
// of each edit, so that it is reapplied in the same place. revalue.go changes a value without undoing later edits.
//
// # Other files
//
//   - file.go, directory.go and link.go define the kinds, and args.go reads their arguments. locate.go resolves each
//     glyph's real path, and conflicts.go and ranges.go find glyphs that contradict each other.
//   - private.go has the mode of a file with a secret, and exposure.go refuses a secret that every user could read.
//   - surface.go decodes a record, and stack.go finds the layers after a change. moved.go moves the record when its file moves.
//     absent_parent.go handles a directory at the path of an absent file.
//   - prepare.go finds missing parents, and obstacles that would make the change fail halfway.
//   - enact.go applies a batch of turns through package swap. undo.go undoes a step. unedit.go undoes a step that only
//     edited a file, and preserves later changes by others.
//   - sweep.go removes the parent directories that golem created, once they are no longer needed.
//
// ACL entries from "access" glyphs are hidden from a surface, and added back to its result (docs/design/files.md).
// Records hold real paths, and follow a directory that root has moved and replaced by a link.
//
// # Invariants
//
//   - Peel(Put(content)) is content, whatever others changed elsewhere in the file.
//   - Undoing a file's edits preserves other people's changes. In a file with a base layer, such changes are drift.
//   - A repair never changes the original.
//   - Content that golem did not write is saved in the journal before it is overwritten or deleted.
//
// # Tests
//
// parts_test.go keeps the parts apart, and observe_test.go, build_test.go and describe_test.go test each.
// In enginetest, law_compose_test.go, law_repair_test.go and law_test.go have the property tests of whole turns.
package file
