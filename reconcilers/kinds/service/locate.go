package service

import (
	"context"
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// Locate finds each glyph's unit. Unless Prefetch has cached them, it queries the run's units, and then their related units.
func (Reconciler) Locate(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	if len(glyphs)+len(gone) == 0 {
		return nil, nil, nil
	}
	if lacksSystemd(w.Host) {
		return noSystemd(w.Host, glyphs, gone)
	}
	var names []string
	for _, g := range glyphs {
		names = append(names, declaredName(g))
		if at := w.ResourceOf(g.Key); at != "" {
			names = append(names, at)
		}
	}
	c := recalledOf(w)
	for _, g := range gone {
		names = append(names, g.Resource)
		c.revisions[g.Key] = g.Revision
	}
	found, err := systemd.FindAll(ctx, w, slices.Concat(names, ledgerUnits(w))...) // Sweep then needs no query of its own
	if err != nil {
		return nil, nil, err
	}
	var beside []string
	for _, name := range names {
		u := found[name]
		beside = slices.Concat(beside, u.TriggeredBy, u.RequiredBy)
		if !u.Running() {
			beside = slices.Concat(beside, u.Rivals(), u.Pulls) // starting u would stop its Conflicts= units and start its dependencies
		}
	}
	if _, err := systemd.FindAll(ctx, w, beside...); err != nil {
		return nil, nil, err
	}
	spots := map[*scrolls.Glyph]port.Spot{}
	units := map[*scrolls.Glyph]*systemd.Unit{}
	for _, g := range glyphs {
		spots[g] = port.Spot{Resource: resourceOf(w, g, found)}
		if units[g], err = systemd.Find(ctx, w, spots[g].Resource); err != nil {
			return nil, nil, err
		}
	}
	return spots, append(duplicates(glyphs, spots), contradictions(glyphs, units)...), nil
}

// declaredName is the full name of the unit that a glyph declares. It may be an alias.
func declaredName(g *scrolls.Glyph) string { return systemd.FullName(argumentsOf(g.Attrs).unit) }

// resourceOf returns the journal's name for a glyph's unit, normally the unit's primary name. It keeps the name from
// the last apply in two cases: that name is the declared one, recorded before the unit existed; or systemd no longer
// knows the declared alias, as after disabling the unit.
func resourceOf(w *port.World, g *scrolls.Glyph, found map[string]*systemd.Unit) string {
	name := declaredName(g)
	if at := w.ResourceOf(g.Key); at != "" && (at == name || !found[name].Known()) {
		return at
	}
	return found[name].ID
}

// lacksSystemd reports whether a host has booted without systemd, as most containers have.
func lacksSystemd(h *host.Host) bool { return h.IsUp() && !h.Systemd() }

// noSystemd refuses every glyph on a host that has booted without systemd.
func noSystemd(h *host.Host, glyphs []*scrolls.Glyph, gone []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	why := "This host is not run by systemd"
	if name := h.InitName(); name != "" {
		why += ", but by " + host.Quoted(name)
	}
	why += ". A service is the state of a unit of systemd. " + port.TryForImage
	mistakes := port.MistakesOfAll(glyphs, "unit", "Service needs a live host", why)
	if len(gone) > 0 {
		return nil, mistakes, phrases.WithHint(fmt.Sprintf("restore %s: this host does not run systemd now", gone[0].Key), "in an image's build, add --for-image")
	}
	return nil, mistakes, nil
}

// duplicates finds glyphs that declare one unit by two of its names.
func duplicates(glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot) []port.Mistake {
	first := map[string]*scrolls.Glyph{}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		id := spots[g].Resource
		other := first[id]
		if other == nil {
			first[id] = g
			continue
		}
		mistakes = append(mistakes, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
			Attr: "unit", Summary: "Two glyphs for one unit",
			Detail: fmt.Sprintf("%s and %s are both %s on this host. Keep one of the two, or write one name in both leaves.", declaredName(g), declaredName(other), id),
		}})
	}
	return mistakes
}

// contradictions finds units that are declared stopped though another unit, which is declared
// running, starts them again.
func contradictions(glyphs []*scrolls.Glyph, units map[*scrolls.Glyph]*systemd.Unit) []port.Mistake {
	running := map[string]*scrolls.Glyph{}
	startedBy := map[string][]string{}
	for _, g := range glyphs {
		if wishOf(g).state == "running" {
			u := units[g]
			running[u.ID] = g
			for _, id := range slices.Concat(u.Triggers, u.Pulls) {
				startedBy[id] = append(startedBy[id], u.ID)
			}
		}
	}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		if wishOf(g).state != "stopped" {
			continue
		}
		u := units[g]
		for _, id := range allOf(u.TriggeredBy, startedBy[u.ID]) {
			if other := running[id]; other != nil {
				mistakes = append(mistakes, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
					Attr: "state", Summary: "Stopped unit would be started by another unit",
					Detail: fmt.Sprintf("%s is declared stopped, but %s is declared running, and starts it again. Stop both, or neither.", u.ID, id),
				}})
			}
		}
	}
	return mistakes
}
