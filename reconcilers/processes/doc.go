// Package processes keeps programs that systemd runs for golem. A process is a unit of
// golem's own, with a timer if it has a schedule, and a bundle of files. All of that is made,
// changed and removed as one thing.
//
// The engine in reconcilers/single works out turns and steps. This package tells it:
//
//   - which files a process is made of (files.go, sections.go),
//   - how a process is, and how it is to be (process.go, turn.go),
//   - how one becomes the other, forwards and back (move.go),
//   - how people are told (text.go).
//
// What must always hold: there is nothing by a process's names before golem makes it, so to
// undo a process is to remove it. A unit stops by the file that it was started with, then
// files change, and only then units start.
//
// Its deep tests are conformance_test.go, and the laws in units/law_test.go.
package processes
