package container

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
)

// A container is the output of "podman inspect" or "docker inspect" for one container.
type container struct {
	ID    string
	Name  string
	Image string // an id
	// RestartCount counts the automatic restarts since the last manual start.
	RestartCount int
	Created      time.Time

	Config struct {
		Image  string
		Cmd    []string
		Env    []string
		Labels map[string]string
	}
	State struct {
		Running   bool
		Paused    bool
		Status    string
		ExitCode  int
		Error     string
		StartedAt string
		Health    struct{ Status string }
	}
	HostConfig struct {
		NetworkMode   string
		RestartPolicy struct {
			Name              string
			MaximumRetryCount int
		}
		PortBindings map[string][]struct{ HostIP, HostPort string }
	}
	Mounts []struct {
		Type, Name, Source, Destination string
		RW                              bool
	}
	NetworkSettings struct{ Networks map[string]any }

	// inherited is true if golem's labels come from the image: somebody committed one of golem's containers to an
	// image, and created this container from it.
	inherited bool
	// foundRestart is the original restart policy of a replaced container, whose policy golem has set to "no".
	foundRestart string
}

// mark returns the random label value that identifies a container created by golem, or "" for any other container.
func (c *container) mark() string {
	if c.inherited {
		return ""
	}
	return c.Config.Labels[LabelMake]
}

// up reports whether the container is running or paused. Only docker sets Running for a paused container.
func (c *container) up() bool { return c.State.Running || c.State.Paused }

// networks returns the sorted names of the container's networks.
func (c *container) networks() []string {
	return slices.Sorted(maps.Keys(c.NetworkSettings.Networks))
}

// An inventory caches the containers of one engine.
type inventory struct {
	mu     sync.Mutex
	listed bool
	err    error                 // the error of listing the containers
	names  map[string]string     // container names by id; complete once listed is true
	ours   map[string]bool       // by id, whether the container has golem's label
	seen   map[string]*container // the inspected containers, by id
	asked  map[string]bool       // names that were inspected directly, without a listing
}

func (e engine) inventory() *inventory {
	return port.Remember(e.w, "containers:"+e.name, func() *inventory {
		return &inventory{names: map[string]string{}, ours: map[string]bool{}, seen: map[string]*container{}, asked: map[string]bool{}}
	})
}

// all returns the inspected containers, sorted by name.
func (i *inventory) all() []*container {
	return slices.SortedFunc(maps.Values(i.seen), func(a, b *container) int { return strings.Compare(a.Name, b.Name) })
}

// containers returns at least the named containers that exist, and all containers that golem created.
func (e engine) containers(ctx context.Context, names ...string) ([]*container, error) {
	i := e.inventory()
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.listed {
		i.listed, i.err = true, e.list(ctx, i)
	}
	if i.err != nil && !e.isEmpty(i.err) { // check the cached error each time: when Preload got it, the packages to install were not known yet
		return nil, i.err
	}
	var ids []string
	for id, name := range i.names {
		if i.seen[id] == nil && (i.ours[id] || slices.Contains(names, name)) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	err := e.inspect(ctx, i, ids)
	return i.all(), err
}

// named returns the containers with the given names or ids, and any others in the cache. It inspects them directly,
// which saves the "ps" call that e.containers makes.
func (e engine) named(ctx context.Context, names ...string) ([]*container, error) {
	i := e.inventory()
	i.mu.Lock()
	if i.listed {
		i.mu.Unlock()
		return e.containers(ctx, names...)
	}
	defer i.mu.Unlock()
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" || i.asked[name] || i.seen[name] != nil })
	if err := e.inspect(ctx, i, names); err != nil {
		return nil, e.unavailable(ctx, err)
	}
	for _, name := range names {
		i.asked[name] = true
	}
	return i.all(), nil
}

// about returns the named containers, and the replaced containers that golem renamed to NAME.found or NAME.former. If a
// name is not in the journal, it also lists all of golem's containers, because the container may have been renamed.
func (e engine) about(ctx context.Context, names ...string) ([]*container, error) {
	find := e.named
	var all []string
	for _, name := range names {
		all = append(all, name, asideName(name), formerName(name))
		if e.w.Record(Sort, e.name+":"+name) == nil {
			find = e.containers
		}
	}
	return find(ctx, all...)
}

// list fills the inventory with the ids and names of all containers.
func (e engine) list(ctx context.Context, i *inventory) error {
	all, err := e.askList(ctx)
	if err != nil {
		return e.unavailable(ctx, err)
	}
	for _, c := range all {
		i.names[c.ID] = c.name()
		i.ours[c.ID] = c.isOurs()
	}
	return nil
}

// unavailable wraps a failed query's error in an UnavailableError during planning, so that the plan skips only the leaves
// that need this engine.
func (e engine) unavailable(ctx context.Context, err error) error {
	if e.w.Applying || ctx.Err() != nil {
		return err
	}
	return &port.UnavailableError{Err: err}
}

// inspect adds the containers with the given ids or names to the inventory. Missing containers are not an error.
func (e engine) inspect(ctx context.Context, i *inventory, which []string) error {
	if len(which) == 0 {
		return nil
	}
	var found []*container
	inBackup := stopped.Read(e.w.Host)
	err := e.existing(ctx, "containers", &found, append([]string{"inspect", "--type", "container"}, which...)...)
	if lacksStorage(err) {
		found, err = e.inspectEach(ctx, which)
	}
	if err != nil && !e.isEmpty(err) {
		return err
	}
	inBackup = append(inBackup, stopped.Read(e.w.Host)...) // a stop may have begun or ended during the query
	for _, c := range found {
		if inBackup.HasContainer(c.ID) { // the backup will start it again
			c.State.Running, c.State.Status, c.State.ExitCode, c.State.Health.Status = true, "running", 0, ""
		}
		if mark := c.Config.Labels[LabelMake]; mark != "" && c.Config.Labels[labelImage] != strings.TrimPrefix(c.Image, "sha256:") {
			labels, err := e.imageLabels(ctx, c.Image)
			if err != nil {
				return err
			}
			c.inherited = labels[LabelMake] == mark
		}
		c.Name = strings.TrimPrefix(c.Name, "/")
		i.seen[c.ID], i.names[c.ID] = c, c.Name
	}
	for _, id := range which {
		if i.seen[id] == nil {
			delete(i.names, id)
		}
	}
	return nil
}

// filtered returns the running and stopped containers that match a filter of ps. Containers without golem's label may
// have only ID and Name set.
func (e engine) filtered(ctx context.Context, filter string) ([]*container, error) {
	out, err := e.askOnce(ctx, append(slices.Clone(listContainers), "--filter", filter)...)
	if err != nil {
		return nil, err
	}
	list, err := e.readList(out)
	if err != nil {
		return nil, err
	}
	i := e.inventory()
	i.mu.Lock()
	defer i.mu.Unlock()
	var ours []string
	for _, c := range list {
		if i.seen[c.ID] == nil && c.isOurs() {
			ours = append(ours, c.ID)
		}
	}
	if err := e.inspect(ctx, i, ours); err != nil {
		return nil, err
	}
	var all []*container
	for _, c := range list {
		all = append(all, cmp.Or(i.seen[c.ID], &container{ID: c.ID, Name: c.name()}))
	}
	return all, nil
}

// find returns the first container that satisfies the predicate, or nil.
func find(all []*container, is func(*container) bool) *container {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return all[i]
	}
	return nil
}

func byName(all []*container, name string) *container {
	return find(all, func(c *container) bool { return c.Name == name })
}

func byID(all []*container, id string) *container {
	return find(all, func(c *container) bool { return id != "" && c.ID == id })
}

func byMark(all []*container, mark string) *container {
	return find(all, func(c *container) bool { return mark != "" && c.mark() == mark })
}
