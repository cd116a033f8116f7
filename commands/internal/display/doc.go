// Package display shows a run while it lasts.
//
// events.go has Run, which takes the engine's events and writes them as JSON, as live lines at a terminal (live.go),
// or as a log (event_text.go). interrupt.go says which step golem finishes after a signal.
//
// The engine emits an event whenever it begins or ends something: the leaf, the glyph, and the command that the Host runs just
// then. A ticker draws the changes ten times a second, and a timer that every event resets gives a sign of life when a step takes
// long. Output that fails, or a terminal that is halted, never stops a run. The report is a value of its own, made beside the
// events; an error in it is split into its cause and what the kind found out before anything was undone.
package display
