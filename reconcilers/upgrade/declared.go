package upgrade

import (
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// keepDeclared excludes new versions until the upgrade removes no declared package, unless another package replaces it.
func (c *chooser) keepDeclared() error {
	for {
		lost := c.findSuccessors()
		if len(lost) == 0 {
			return nil
		}
		why := fmt.Sprintf("would remove %s, which the scroll %s declares", lost[0], c.declared[lost[0]].Lineage)
		rivals, err := c.rivalsOf(lost[0])
		if err != nil {
			return err
		}
		blocked := len(c.call.Blocked)
		for _, p := range rivals {
			c.block(p.Name, p.To, "it "+why)
		}
		if len(c.call.Blocked) == blocked || c.call.Only != nil {
			return phrases.WithHint("apt "+why, "take it out of that scroll first, or upgrade without --full")
		}
		if err := c.simulate(); err != nil {
			return err
		}
	}
}

// rivalsOf returns the new versions that force the removal of a package. They conflict with it or its dependencies, or
// no longer satisfy a dependency.
func (c *chooser) rivalsOf(name string) (rivals []Package, err error) {
	entries, _, err := dpkg.ReadEntries(c.host, c.db.Native) // unlike c.db, the entries include Conflicts
	if err != nil {
		return nil, err
	}
	today, after := entries.Database(c.db.Native), entries.Database(c.db.Native)
	needs := dpkg.NewGraph(today.Packages).Reach([]string{name}, func(p *dpkg.Package) [][]dpkg.Relation { return p.Depends },
		func(_, _ string, _ dpkg.Relation) bool { return true })
	stays := map[string]bool{}
	for _, p := range c.packages {
		_, isNeeded := needs[p.Name]
		switch {
		case p.To != "":
			after.Packages[p.Name] = dpkg.ParsePackage(c.stanzas[p.Name])
		case isNeeded || p.Name == name:
			stays[p.Name] = true
		default:
			delete(after.Packages, p.Name)
		}
	}
	faults := after.Faults()
	for _, p := range c.packages {
		isRival := func(f dpkg.Fault) bool {
			if !f.Clashes {
				return stays[f.Package] && today.Packages[p.Name] != nil && today.Packages[p.Name].Satisfies(f.Other)
			}
			return f.Package == p.Name || (stays[f.Package] && after.Packages[p.Name].Satisfies(f.Other))
		}
		if p.To != "" && slices.ContainsFunc(faults, isRival) {
			rivals = append(rivals, p)
		}
	}
	return rivals, nil
}

// findSuccessors finds the replacement of each declared package that the upgrade removes, and returns those without one.
func (c *chooser) findSuccessors() (lost []string) {
	c.successors = map[string]string{}
	for _, gone := range c.packages {
		layer, isDeclared := c.declared[gone.Name]
		if gone.To != "" || !isDeclared || port.Absent(layer.Glyph.Attrs) {
			continue
		}
		name, _ := c.db.Split(gone.Name)
		for _, p := range c.packages {
			next := dpkg.ParsePackage(c.stanzas[p.Name])
			if slices.ContainsFunc(slices.Concat(next.Provides, next.Replaces), func(r dpkg.Relation) bool { return r.Name == name }) {
				c.successors[gone.Name] = p.Name
			}
		}
		if c.successors[gone.Name] == "" {
			lost = append(lost, gone.Name)
		}
	}
	return lost
}
