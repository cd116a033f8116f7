// Package display shows a run while it lasts.
//
// events.go has Run, which takes the engine's events and writes them as JSON, as live lines at a terminal (live.go),
// or as a log (event_text.go). interrupt.go says which step golem finishes after a signal.
//
// Output that fails, or a terminal that is halted, never stops a run.
package display
