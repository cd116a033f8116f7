package command

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
)

// withServiceDirs returns the paths of a set, with the directories that systemd has created for its new units since. No copy
// and no listener sees those come.
func withServiceDirs(w *port.World, held *Held) ([]changeset.Path, error) {
	set, dirs := held.paths(), w.Host.NewDirs()
	defer dirs.Close()
	own := changeset.Index(set)
	var more []changeset.Path
	for _, unit := range set {
		if held.Since == 0 || !unit.Made() || unit.After.Type != host.File || !changeset.IsUnit(string(unit.Path)) {
			continue
		}
		for line := range strings.Lines(port.ReadSmall(w.Host, string(unit.Path))) {
			key, value, _ := strings.Cut(line, "=")
			for _, at := range systemd.CreatedDirs(strings.TrimSpace(key), value) {
				if own[at] != nil || host.Protected[at] || w.HasPathRecord(at) || changeset.Within(at, w.Host.OwnFiles...) || watch.Born(w.Host, at) < held.Since {
					continue
				}
				now, err := changeset.Look(w.Host, dirs, at)
				if err != nil {
					return nil, err
				}
				if (now.Type == host.Dir || now.Type == host.Link) && !now.Mount {
					p := changeset.Path{Path: host.Bytes(at), Before: host.Nothing(), After: now, Temp: swap.TempName(), Package: unit.Package}
					more, own[at] = append(more, p), &p
				}
			}
		}
	}
	if len(more) > 0 {
		set = slices.Concat(set, more)
		changeset.Sort(set)
	}
	return set, nil
}
