package container

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An image's VOLUME gets an anonymous volume, and database images keep their rows there. golem mounts such a volume in the
// container's successor by its name, and removes it only if it is empty and unused.

// volumes has the names of a container's anonymous volumes, by their paths in the container.
type volumes map[string]string

func (v volumes) targets() []string { return slices.Sorted(maps.Keys(v)) }

func (v volumes) has(name string) bool { return slices.Contains(slices.Collect(maps.Values(v)), name) }

// without returns the volumes for which drop is false.
func (v volumes) without(drop func(target, name string) bool) volumes {
	rest := maps.Clone(v)
	maps.DeleteFunc(rest, drop)
	return rest
}

// undeclaredBy leaves out the volumes that some glyphs mount by their names. A glyph may be nil.
func (v volumes) undeclaredBy(glyphs ...*scrolls.Glyph) volumes {
	return v.without(func(_, name string) bool {
		return slices.ContainsFunc(glyphs, func(g *scrolls.Glyph) bool {
			return g != nil && slices.ContainsFunc(mountsOf(g.Attrs), func(m mount) bool { return m.volume == name })
		})
	})
}

// fitting leaves out the volumes at whose paths a glyph has mounts of its own.
func (v volumes) fitting(g *scrolls.Glyph) volumes {
	return v.without(func(target, _ string) bool {
		return !canMount(target) || slices.ContainsFunc(mountsOf(g.Attrs), func(m mount) bool { return m.target == target })
	})
}

// isAnonymous reports whether the engine generated a volume's name.
func isAnonymous(volume string) bool {
	return len(volume) == 64 && strings.Trim(volume, "0123456789abcdef") == ""
}

func (c *container) anonymousVolumes() volumes {
	all := volumes{}
	for _, m := range c.Mounts {
		if m.Type == "volume" && m.RW && isAnonymous(m.Name) {
			all[path.Clean(m.Destination)] = m.Name
		}
	}
	return all
}

type content int

const (
	isGone content = iota
	isEmpty
	hasData // also if golem cannot look into the volume
)

func (e engine) contentOf(ctx context.Context, volume string) (content, error) {
	dir, err := e.askOnce(ctx, "volume", "inspect", "--format", "{{.Mountpoint}}", volume)
	isMissing := isRefusal(err) && strings.Contains(strings.ToLower(err.Error()), "no such volume")
	if isMissing || e.isEmpty(err) {
		return isGone, nil
	}
	if err != nil {
		return hasData, host.Wrap(err, "inspect the volume", volume)
	}
	if dir = strings.TrimSpace(dir); !path.IsAbs(dir) {
		return hasData, nil
	}
	at, resolveErr := e.w.Resolve(dir, true)
	names, readErr := e.w.Host.ReadDir(at.Real)
	if resolveErr == nil && readErr == nil && len(names) == 0 {
		return isEmpty, nil
	}
	return hasData, nil
}

// withContent returns the volumes that have at least the given content.
func (e engine) withContent(ctx context.Context, all volumes, least content) (volumes, error) {
	found := volumes{}
	for _, target := range all.targets() {
		has, err := e.contentOf(ctx, all[target])
		if err != nil {
			return nil, err
		}
		if has >= least {
			found[target] = all[target]
		}
	}
	return found, nil
}

// inheritVolumes chooses a new container's anonymous volumes, and describes them for the plan. A rollback prefers those
// of the revision to which it returns. If somebody has removed the container, the journal knows its volumes.
func (t *turn) inheritVolumes(ctx context.Context) (string, error) {
	earlier, err := t.earlierVolumes()
	if err != nil {
		return "", err
	}
	present := t.v.Now.Volumes
	if !t.v.Now.There() {
		present = t.v.Left.Volumes
	}
	chosen := volumes{}
	for _, some := range []volumes{present.undeclaredBy(t.v.Old), earlier} {
		existing, err := t.e.withContent(ctx, some.fitting(t.v.Glyph), isEmpty)
		if err != nil {
			return "", err
		}
		maps.Copy(chosen, existing)
	}
	if t.to.To.Volumes = chosen; len(chosen) == 0 {
		return "", nil
	}
	if len(chosen) == 1 {
		return "it keeps the anonymous volume at " + chosen.targets()[0], nil
	}
	return "it keeps the anonymous volumes at " + phrases.AndList(chosen.targets()), nil
}

// earlierVolumes returns the anonymous volumes that the container had in the revision to which a rollback returns.
func (t *turn) earlierVolumes() (volumes, error) {
	for _, s := range t.w.StepsSince(Sort, t.v.Resource) {
		undo, _, err := Reconciler.Inverse(s)
		if err != nil {
			return nil, err
		}
		before := undo.To
		if s.Status != state.Done || before.Make == undo.From.Make {
			continue
		}
		if !before.There() && s.Before != nil { // somebody had removed the container
			if err := json.Unmarshal(s.Before.After, &before); err != nil {
				return nil, fmt.Errorf("read the record of the container %s: %w", t.name, err)
			}
		}
		return before.Volumes.undeclaredBy(undo.GlyphOf()), nil
	}
	return nil, nil
}

// keptVolumes names the anonymous volumes with data that a change takes from golem's container, and gives to no other.
func (e engine) keptVolumes(ctx context.Context, name string, from, to containerState, old *scrolls.Glyph) (kept []port.Remain, _ error) {
	if from.Make == "" || from.Make == to.Make {
		return nil, nil
	}
	left := from.Volumes.undeclaredBy(old).without(func(_, volume string) bool { return to.Volumes.has(volume) })
	left, err := e.withContent(ctx, left, hasData)
	for _, target := range left.targets() {
		kept = append(kept, port.Remain{Name: "the anonymous volume " + left[target], Why: "it was " + target + " of " + name})
	}
	return kept, err
}

// Enact implements port.Reconciler. It reports the volumes that were empty at the time of the plan, and stay: a server may
// write its data only when it stops.
func (r reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	if failed, err := r.Reconciler.Enact(ctx, w, store, turns); err != nil {
		return failed, err
	}
	for i, t := range turns {
		work, hasWork := t.Work.(*single.Work[containerState])
		if !hasWork || !t.Acts {
			continue
		}
		e, name := splitResource(w, t.Resource)
		old, _ := work.Change.Parts()
		kept, err := e.keptVolumes(ctx, name, work.Change.From, work.Change.To, old)
		if err != nil {
			return i, err
		}
		t.KeptData = slices.DeleteFunc(kept, func(one port.Remain) bool {
			return t.Planned != nil && slices.ContainsFunc(t.Planned.Changes, func(c port.Change) bool { return slices.Contains(c.KeptData, one) })
		})
	}
	return -1, nil
}

// volumeMounts returns the mounts that give a new container its predecessor's anonymous volumes. It leaves out a volume without
// data if the image has no VOLUME at its path: the engine would fill it from this image, and hide the files of the next one.
func (o *operation) volumeMounts(ctx context.Context, imageID string) (mounts []mount, _ error) {
	all := o.To.Volumes.fitting(o.glyph)
	filled, err := o.e.withContent(ctx, all, hasData)
	var declared map[string]any
	if err == nil && len(filled) < len(all) {
		err = o.e.askJSON(ctx, "the image "+shortID(imageID), &declared, "image", "inspect", "--format", "{{json .Config.Volumes}}", imageID)
	}
	for _, target := range all.targets() {
		isDeclared := slices.ContainsFunc(slices.Collect(maps.Keys(declared)), func(at string) bool { return path.Join("/", at) == target })
		if isDeclared || filled[target] != "" {
			mounts = append(mounts, mount{volume: all[target], target: target})
		}
	}
	return mounts, err
}

// recordVolumes journals a new container's anonymous volumes, for the case that somebody removes that container.
func (o *operation) recordVolumes(ctx context.Context, c *container) error {
	all, err := o.e.named(ctx, c.ID) // after the watch, the cache has the answer
	if now := byID(all, c.ID); now != nil {
		o.To.Volumes = now.anonymousVolumes()
		o.Step.After.After = host.Encode(o.To)
	}
	return err
}

// removeEmptyVolumes removes the empty anonymous volumes of a removed container, unless another container has or gets them.
// An undo names the volumes that stay with data.
func (o *operation) removeEmptyVolumes(ctx context.Context, c *container) error {
	old, next := o.Parts()
	all := c.anonymousVolumes().undeclaredBy(old, next)
	for _, target := range all.targets() {
		name := all[target]
		if o.Undo && o.To.Volumes.has(name) {
			continue
		}
		users, err := o.e.askList(ctx, "--filter=volume="+name)
		if err != nil {
			return host.Wrap(err, "list the containers with the volume", name)
		}
		if len(users) > 0 {
			continue
		}
		has, err := o.e.contentOf(ctx, name)
		switch {
		case has == isEmpty:
			err = o.e.do(ctx, "remove the empty volume "+name, "volume", "rm", name)
		case has == hasData && o.Undo:
			o.Step.Stays = port.JoinReasons(o.Step.Stays, "the anonymous volume "+name+" stays, with the data of "+target)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
