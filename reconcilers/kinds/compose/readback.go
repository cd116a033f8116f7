package compose

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// ReadHalted is a part of the port.ResourceType. It reads back the files and the added services, before the undo of an older
// step can write the same paths, or remove docker.
func (Reconciler) ReadHalted(ctx context.Context, w *port.World, r *port.Reading) error {
	done, err := changeOf(r.Step)
	if err != nil {
		return err
	}
	done.readBackFiles(r)
	added := slices.DeleteFunc(done.services(), func(name string) bool { return done.From.Services[name].exists() })
	return unlessNoDocker(client{w, r.Step.Resource}.readBackServices(ctx, r, added, func(_ string, now service) string {
		if now.exists() {
			return readback.StillThere
		}
		return ""
	}))
}

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(ctx context.Context, w *port.World, r *port.Reading) error {
	c := client{w, r.Step.Resource}
	if r.Turn != nil {
		t := r.Turn.Work.(*turn)
		t.readBackFiles(r)
		return unlessNoDocker(c.readBackServices(ctx, r, t.services(), t.unchangedService))
	}
	done, err := changeOf(r.Step)
	if err != nil {
		return err
	}
	_, left, err := readRecord(r.Step.After)
	if err != nil {
		return err
	}
	earlier := slices.DeleteFunc(done.services(), func(name string) bool { return !done.From.Services[name].exists() })
	return c.readBackServices(ctx, r, earlier, func(name string, now service) string {
		switch {
		case !now.exists() && done.Actions[name].Verb == verbRemove:
			return readback.StillMissing
		case now.exists() && slices.Equal(now.ids(), left.Services[name].ids()) && !slices.Equal(now.ids(), done.From.Services[name].ids()):
			return stillUnchanged
		}
		return ""
	})
}

const stillUnchanged = "still has the containers that should be undone"

// unchangedService returns how a service's containers still are as before the change, or "".
func (c *change) unchangedService(name string, now service) string {
	was := c.From.Services[name]
	if !slices.Equal(now.ids(), was.ids()) {
		return ""
	}
	switch action := c.Actions[name].Verb; {
	case action == verbRemove && now.exists():
		return readback.StillThere
	case action == verbRecreate && now.exists():
		return stillUnchanged
	case action == verbStop && now.has(statusUp):
		return readback.StillRunning
	case action == verbStart && !now.exists() && c.To.Services[name].Replicas > 0:
		return readback.StillMissing
	}
	return ""
}

// readBackFiles reads back the project's files. It skips directories, which docker creates for its mounts, and the files
// that containers may write.
func (c *change) readBackFiles(r *port.Reading) {
	for _, f := range c.Files {
		if !f.IsShared && f.Before.Type != host.Dir && f.After.Type != host.Dir {
			r.Path(string(f.Path), f.Before, f.After)
		}
	}
}

// readBackServices adds to r each of the named services of which unchanged returns a text.
func (c client) readBackServices(ctx context.Context, r *port.Reading, names []string, unchanged func(name string, now service) string) error {
	if len(names) == 0 {
		return nil
	}
	now, err := c.observe(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		if how := unchanged(name, now.Services[name]); how != "" {
			r.Add("the service "+name+" of "+c.name, how)
		}
	}
	return nil
}
