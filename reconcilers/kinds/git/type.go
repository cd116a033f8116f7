package git

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind git.
func Type() *port.ResourceType { return Reconciler.Type() }

// Hooks implements single.Resource.
func (c checkouts) Hooks() single.Hooks[Checkout] {
	return single.Hooks[Checkout]{
		WhyNoTree:  "golem runs git on a running system; this is a file tree.",
		NamesPaths: true,
		Compared:   c.Compared,
		Verify:     c.Verify,
		Settle:     c.Settle,
		Prepare:    c.Prepare,
		Capture:    c.Capture,
		Adopt:      c.Adopt,
		InFile:     c.InFile,
	}
}
