// Package edit has the kinds that edit a file which others edit, too: line, region, entry and fstab.
//
// An edit is a pair of pure functions on a file's bytes. Put makes the edit and returns its inverse, and Peel takes it
// off again. They touch neither the host nor the journal: package paths calls them. The files of a kind begin with its
// name; fstab is a line by its fields, and entry leaves each format to golem/reconcilers/entry.
//
// One law holds: Peel(Put(content)) is content, whatever others changed elsewhere in the file. The inverses are stored in
// journals, so their JSON never changes.
//
// edit_test.go and the corpus tests hold the edits to the law on files that nobody here wrote.
package edit
