package systemd

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A call is a command line of systemctl that starts, stops or restarts units.
type call struct {
	verb           string
	options, units []string
	refusing       []Verdict // of the units that permit has dropped because they forbid the action
}

// parseCall returns nil for a command line that neither starts, stops nor restarts units.
func parseCall(args []string) *call {
	if !slices.Contains([]string{"start", "stop", "restart", "try-restart"}, args[0]) {
		return nil
	}
	first := max(slices.Index(args, "--"), 0) + 1
	return &call{verb: args[0], options: args[1:first], units: args[first:]}
}

func (c *call) args() []string { return slices.Concat([]string{c.verb}, c.options, c.units) }

// permit drops from a call the units on which golem must not act now. It queues the actions that would kill golem.
// A unit that forbids a stop is left running. A forbidden restart is an error, except in an undo, which must go on.
func (m *Manager) permit(ctx context.Context, w *port.World, c *call) error {
	if !w.Host.IsUp() || m.Offline {
		return nil
	}
	queue, err := queueOf(ctx, w.Host)
	if err != nil {
		return err
	}
	if c.verb == "start" {
		c.units, err = queue.turnStopsIntoRestarts(m, c.units)
		return err
	}
	verb := "restart"
	if c.verb == "stop" {
		verb = "stop"
	}
	found, err := m.FindAll(ctx, w, c.units...)
	if err != nil {
		return err
	}
	var permitted []string
	for _, name := range c.units {
		u := found[name]
		if c.verb == "try-restart" && queue.hasStop(m, u.ID) {
			continue
		}
		v, err := m.Judge(ctx, w.Host, verb, u)
		switch {
		case err != nil:
		case v.Allows():
			permitted, err = append(permitted, name), queue.remove(m, u.ID)
		case v.Kills != "":
			err = queue.add(ctx, m, u.ID, v)
		case verb == "stop" || host.IsInUndo(ctx):
			v.Unit = u.ID
			c.refusing = append(c.refusing, v)
		default:
			err = v.Err()
		}
		if err != nil {
			return err
		}
	}
	c.units = permitted
	return nil
}

// noteRefusals tells the report of the units that forbade a call, and still run after it. Such a unit may have stopped
// with a unit that it needs.
func (m *Manager) noteRefusals(ctx context.Context, w *port.World, c *call) error {
	for _, v := range c.refusing {
		found, err := m.showActivity(ctx, w.Host, []string{v.Unit})
		if err != nil {
			return err
		}
		if found[0].Running() {
			w.Host.Unanswered.AddNote("golem did not %s %s, because it says %s. It keeps running.", v.Verb, m.Label(v.Unit), v.Refusal)
		}
	}
	return nil
}
