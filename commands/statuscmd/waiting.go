package statuscmd

import (
	"context"
	"slices"

	"golem/commands/runcmd"
	"golem/commands/status"
	"golem/plan"
	"golem/plan/firstboot"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// addWaiting adds a problem if an image has booted, and glyphs that wait for its first apply are not as declared. It takes
// those glyphs off the scroll's drift, since nobody has changed them.
func (c *collector) addWaiting(ctx context.Context, s *status.Scroll) error {
	waiting, err := firstboot.ReadWaiting(c.journal, s.Name, s.Revision)
	if err != nil || len(waiting) == 0 || !c.env.Host.IsUp() {
		return err
	}
	snap, err := c.journal.Snapshot() // a plan changes its snapshot
	if err != nil {
		return err
	}
	// A plan fails if one waiting glyph needs another, as a database needs its server. Then no glyph counts as done.
	if p, err := runcmd.PlanFirstApply(ctx, c.env, s.Name, c.journal, snap, waiting); err == nil && p.Lacks() == nil {
		waiting = slices.DeleteFunc(waiting, func(one firstboot.Waiting) bool { return !changes(p, one.Key) })
	}
	var keys []string
	for _, one := range waiting {
		keys = append(keys, string(one.Key))
	}
	s.Drift = slices.DeleteFunc(s.Drift, func(f status.Finding) bool { return slices.Contains(keys, f.Name) })
	if len(keys) > 0 {
		text := "the first apply after the boot has yet to set up " + c.env.Host.Secrets.Redact(port.SomeNames(keys))
		c.AddProblem(status.Waiting, s.Name, text, host.CommandText([]string{"golem", "apply", s.Origin.Source}))
	}
	return nil
}

// changes reports whether a plan changes the host for a key, or runs its command.
func changes(p *plan.Plan, key scrolls.Key) bool {
	for c := range p.EachChange {
		if c.Key == key && !plan.VerbOf(c.Change).Silent() {
			return true
		}
	}
	return slices.ContainsFunc(p.Due, func(d plan.Due) bool { return d.Glyph.Key == key && d.Action == "run" })
}
