// Package display shows the progress of a run. Run (events.go) receives the events of package apply, and writes them as
// JSON, as a live view on a terminal (live.go), or as log lines (event_text.go). After a signal, interrupt.go prints
// which step golem is still finishing.
//
// An event marks the start or end of a leaf, a glyph or a command. The live view is redrawn ten times a second, and a
// long step produces periodic "alive" events. Neither a write error nor a suspended terminal stops a run. The final
// report is built independently of the events.
package display
