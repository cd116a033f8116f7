// Package paths keeps what stands at a path: the kinds "file", "directory" and "link", and the edits
// "line", "region" and "entry" of files that others own.
//
// One path is one surface, and one record in the journal. The glyphs on it are layers: at most one
// base (a file, directory or link) and above it any number of edits, from any leaf and any scroll. An
// edit is a pair of pure functions on a file's bytes, Put and Peel: package internal/edit has them.
//
// # The way of a run
//
//   - locate.go finds the real path of each glyph, as the run leaves the links. conflicts.go finds
//     glyphs that contradict each other.
//   - turn.go works out what one leaf's turn does to one path. It looks (observe.go), takes golem's
//     edits off what is there, says what golem will not do (refuse.go), and puts the declared layers
//     on (build.go).
//   - packaged.go lets the original follow its package, and moved.go the record its file. absent_parent.go has the
//     directory in the place of an absent file.
//   - part.go has the layer that sets only a file's mode and owner, and initial.go the content that it may begin with.
//   - finish.go makes the step for the journal, judge.go and remove.go describe it, with the words of text.go.
//   - prepare.go looks for everything around the path that would stop the turn half way.
//   - enact.go carries the turns of a batch out, by package swap. undo.go undoes a step, and unedit.go one
//     that only edited a file: what others wrote to that since stays.
//   - sweep.go removes parent directories that golem made and nothing needs any more.
//
// Many turns may edit one file. memo.go remembers what was worked out of the same bytes and layers,
// and anchors.go where an edit stood, so that it goes back to its place. revalue.go changes a value
// below other edits without taking those off.
//
// ACL entries from "access" glyphs are hidden from a surface, and added back to its result (ADR 0018).
// Records hold real paths, and follow a directory that root has moved and replaced by a link (ADR 0102).
//
// # What always holds
//
//   - Peel(Put(content)) is content, whatever others changed elsewhere in the file.
//   - Without its edits, a file has the bytes that others gave it. A base has no such bytes: there,
//     every other change is drift.
//   - Bytes that go, and that golem did not write, are in the journal first.
//
// # Tests
//
// The deep tests of whole turns are law_compose_test.go and law_test.go.
package paths
