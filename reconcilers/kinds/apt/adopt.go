package apt

import (
	"context"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// Adopt is a part of the port.ResourceType. It omits the version, so that upgrades outside golem do not count as drift.
func (Reconciler) Adopt(ctx context.Context, w *port.World, _, name string) (scrolls.Attrs, error) {
	if err := port.RefuseTree(w); err != nil {
		return nil, err
	}
	if err := port.RefuseFirst(CheckName(name)); err != nil {
		return nil, err
	}
	db, err := Read(ctx, w)
	if err != nil {
		return nil, err
	}
	plain, arch, _ := strings.Cut(name, ":")
	p := db.Packages[db.Resource(plain, arch)]
	switch {
	case p == nil:
		return nil, port.Refuse("dpkg knows no such package here")
	case !p.Installed():
		return nil, port.Refuse("it is not installed")
	case p.Hold:
		return scrolls.Attrs{"name": name, "hold": true}, nil
	}
	return scrolls.Attrs{"name": name}, nil
}
