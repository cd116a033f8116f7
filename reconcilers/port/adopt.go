package port

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Refusal says why a thing cannot be declared as it is.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Refuse makes a Refusal.
func Refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// RefuseFirst makes a Refusal of the first problem; nil if there is none.
func RefuseFirst(problems []scrolls.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	return Refusal(problems[0].Detail)
}

// RefuseTree refuses a file tree, for things that only a running host can tell of.
func RefuseTree(w *World) error {
	if w.Host.Booted {
		return nil
	}
	return Refusal("that needs a host that runs, and this is a file tree")
}

// An AdoptError is a Refusal with the thing that it is about.
type AdoptError struct{ Kind, ID, Why string }

func (e *AdoptError) Error() string {
	return fmt.Sprintf("adopt %s %s: %s", e.Kind, host.Quoted(e.ID), e.Why)
}
