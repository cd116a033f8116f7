// Package edit has the kinds that edit a file which others edit, too: line, region, entry and fstab.
//
// An edit is a pair of pure functions on a file's content. Put applies the edit and returns its undo data (the
// "inverse"), and Peel undoes it. They access neither the host nor the journal: package paths calls them. Each kind's
// files begin with its name, and args.go reads the arguments. fstab is built on line, and entry delegates to
// golem/reconcilers/kinds/file/formats.
//
// One law holds: Peel(Put(content)) is content, whatever others changed elsewhere in the file. The inverses are stored in
// journals, so their JSON only ever gains fields.
//
// If somebody changed an edit's own text, a Drift (drift*.go) restores that text before it calls Peel.
//
// edit_test.go and the corpus tests check this law, also on third-party files.
package edit
