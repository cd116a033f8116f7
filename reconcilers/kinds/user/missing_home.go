package user

import (
	"fmt"

	"golem/internal/hcltext"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// warnOfMissingHome warns if a new system user has a written home that nothing in the scrolls creates. golem does not create that
// home itself: a package or a command may do so, and may skip its work if the directory exists.
func warnOfMissingHome(w *port.World, m userChange) []port.Warning {
	isNew := !m.From.There && m.To.There && !m.Reverse
	if w.Applying || !isNew || m.To.HomeExists {
		return nil
	}
	home := m.To.home()
	if !userArgumentsOf(m.Glyph.Attrs).hasHome || home == "/nonexistent" {
		return nil
	}
	if at, err := w.Resolve(home, true); err != nil || w.Needed(at.Real) { // newHome has reported such an error
		return nil
	}
	return []port.Warning{{Argument: "home", Message: fmt.Sprintf(
		"golem creates no home for a system user. Unless a program creates %s, declare that directory below the user, with owner = %s.",
		host.Quoted(home), hcltext.Quote(m.Resource))}}
}
