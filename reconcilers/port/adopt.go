package port

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Refusal is the reason why `golem adopt` cannot declare an existing resource.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Refuse returns a Refusal with a formatted message.
func Refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// RefuseFirst returns the first problem as a Refusal, or nil if there are no problems.
func RefuseFirst(problems []scrolls.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	return Refusal(problems[0].Detail)
}

// ErrOnTree is the error for a step that needs a running host, when golem works on a directory (--root).
const ErrOnTree = Refusal("that needs a host that runs, and this is a file tree")

// RefuseTree returns ErrOnTree if golem works on a directory (--root) instead of a booted system, and nil otherwise.
func RefuseTree(w *World) error {
	if w.Host.Booted {
		return nil
	}
	return ErrOnTree
}

// An AdoptError is a Refusal together with the resource's kind and ID.
type AdoptError struct{ Kind, ID, Why string }

func (e *AdoptError) Error() string {
	return fmt.Sprintf("adopt %s %s: %s", e.Kind, host.Quoted(e.ID), e.Why)
}
