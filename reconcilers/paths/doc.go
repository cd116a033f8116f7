// Package paths implements the kinds "file", "directory" and "link", and applies the kinds "line", "region", "entry"
// and "fstab", which edit files that others own.
//
// Each path has one record in the journal, called its surface. The glyphs on a path are layers, from any leaf and any
// scroll: at most one base layer (a whole file, directory or link) or one metadata layer ("part": only a file's mode
// and owner), and any number of edits. Package internal/edit implements an edit as two pure functions: Put applies it
// to a file's content, and Peel undoes it.
//
// # Files
//
//   - file.go, directory.go and link.go define the kinds, and args.go reads their arguments. locate.go resolves each
//     glyph's real path, and conflicts.go and ranges.go find glyphs that contradict each other.
//   - turn.go plans one leaf's change to one path. It reads the path and undoes golem's edits in memory (observe.go),
//     rejects unsafe changes (refuse.go), and applies the declared layers (build.go).
//   - packaged.go updates the original when its package changes, and moved.go moves the record when its file moves.
//     absent_parent.go handles a directory at the path of an absent file.
//   - part.go implements the metadata layer, and initial.go files with overwrite = false.
//   - finish.go builds the step for the journal. judge.go, remove.go and text.go describe it for the plan.
//   - prepare.go finds missing parents, and obstacles that would make the change fail halfway.
//   - enact.go applies a batch of turns through package swap. undo.go undoes a step. unedit.go undoes a step that only
//     edited a file, and preserves later changes by others.
//   - sweep.go removes the parent directories that golem created, once they are no longer needed.
//
// drift.go keeps a change by hand to an edit's text from becoming the original.
//
// Many turns may edit one file. memo.go caches results for the same content and layers. anchors.go tracks the position
// of each edit, so that it is reapplied in the same place. revalue.go changes a value without undoing later edits.
//
// ACL entries from "access" glyphs are hidden from a surface, and added back to its result (ADR 0018).
// Records hold real paths, and follow a directory that root has moved and replaced by a link (ADR 0102).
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
// In internal/enginetest, law_compose_test.go, law_repair_test.go and law_test.go have the property tests of whole turns.
package paths
