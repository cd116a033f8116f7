package systemd

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// checkDeadlock returns an error if systemd would start a unit only after golem exits. That happens if the unit is
// ordered after a oneshot service in which golem runs, as at boot.
func checkDeadlock(ctx context.Context, w *port.World, id string) error {
	own := host.Remember(&w.Host.Cache, "the service that golem runs in, while it starts", func() string {
		name := System.OwnService(w.Host)
		if name == "" {
			return ""
		}
		if u, err := Find(ctx, w, name); err != nil || u.Active != "activating" {
			return "" // if the query failed, the start reports the error
		}
		return name
	})
	if own == "" || own == id {
		return nil
	}
	// systemd orders only pending jobs, so units without a job block nothing.
	before := map[string]string{id: ""} // maps each unit that blocks the start to the unit that waits for it
	for todo := []string{id}; len(todo) > 0; {
		found, err := FindAll(ctx, w, todo...)
		if err != nil {
			return err
		}
		var next []string
		for _, name := range todo {
			u := found[name]
			if name != id && u.Job == "" {
				continue
			}
			for _, after := range u.After {
				if _, seen := before[after]; !seen {
					before[after] = name
					next = append(next, after)
				}
			}
		}
		if slices.Contains(next, own) {
			via := "it waits"
			if name := before[own]; name != id {
				via = "it waits for " + name + ", which waits"
			}
			return &finalError{fmt.Errorf("start %s: %s until %s has started, and that is when golem ends; write Type=exec in %s, so that nothing waits for golem",
				id, via, own, own)}
		}
		todo = next
	}
	return nil
}
