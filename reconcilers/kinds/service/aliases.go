package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// addPlaceholders prepares to enable a running unit. It links the unit's Alias= names to a dummy unit, so that they
// can safely become aliases. It does nothing unless the unit or one of its Also= units is running.
func addPlaceholders(ctx context.Context, w *port.World, id string) error {
	f := familyOf(w, id)
	plain := func(names map[string]bool) []string { // systemd cannot be asked about a template
		return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool {
			return strings.Contains(name, "@") || systemd.Suffix(name) == "" || systemd.CheckName("", name) != nil
		})
	}
	aliases := plain(f.aliases)
	if len(aliases) == 0 || !w.Host.Systemd() {
		return nil
	}
	if up, err := systemd.RunningOf(ctx, w, plain(f.units)); err != nil || len(up) == 0 {
		return err
	}
	return systemd.AddPlaceholders(ctx, w, aliases)
}

// enable enables the unit. Its Alias= names point to a dummy unit (see addPlaceholders) until systemctl has finished,
// because the tools that enable an init script also reload systemd.
func (t *turn) enable(ctx context.Context) error {
	err := addPlaceholders(ctx, t.w, t.unit.ID)
	if err == nil {
		err = t.runSystemctl(ctx, "enable")
	}
	return errors.Join(err, systemd.RemovePlaceholders(t.w))
}

// restoreUnitLinks restores the symbolic links that enable, alias or mask a unit. If the unit is running, it first
// links its Alias= names to a dummy unit, so that they can safely become aliases.
func restoreUnitLinks(ctx context.Context, w *port.World, id string, links, dirs []systemd.Link) error {
	if slices.ContainsFunc(links, func(l systemd.Link) bool { return !l.IsMask() }) {
		if err := errors.Join(addPlaceholders(ctx, w, id), systemd.RemovePlaceholders(w)); err != nil {
			return err
		}
	}
	return restoreLinks(w, links, dirs)
}
