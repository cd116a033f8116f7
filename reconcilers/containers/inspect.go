package containers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/port"
)

// A container is one as the engines describe it.
type container struct {
	ID    string
	Name  string
	Image string // an id
	// RestartCount is how often the engine started it again since somebody started it.
	RestartCount int

	Config struct {
		Image  string
		Cmd    []string
		Env    []string
		Labels map[string]string
	}
	State struct {
		Running  bool
		Paused   bool
		Status   string
		ExitCode int
		Error    string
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

	// inherited says that its labels are its image's: somebody committed a container of golem's to
	// an image, and made this one from that.
	inherited bool
	// foundRestart is the restart policy of one that stands aside: the engine has "no" for it meanwhile.
	foundRestart string
}

// mark returns the mark of a container that golem made; "" for any other.
func (c *container) mark() string {
	if c.inherited {
		return ""
	}
	return c.Config.Labels[LabelMake]
}

// up says that it was started and has not ended. A paused one counts; only docker calls that
// running.
func (c *container) up() bool { return c.State.Running || c.State.Paused }

// networks names the networks that it is on, in order.
func (c *container) networks() []string {
	return slices.Sorted(maps.Keys(c.NetworkSettings.Networks))
}

// An inventory is what a world knows of the containers in one engine.
type inventory struct {
	mu     sync.Mutex
	listed bool
	err    error                 // of the list
	names  map[string]string     // of every container, by id, once they are listed
	ours   map[string]bool       // ids of those that bear golem's label
	seen   map[string]*container // those inspected, by id
	asked  map[string]bool       // names that were asked for before there was a list
}

func (e engine) inventory() *inventory {
	return port.Remember(e.w, "containers:"+e.name, func() *inventory {
		return &inventory{names: map[string]string{}, ours: map[string]bool{}, seen: map[string]*container{}, asked: map[string]bool{}}
	})
}

// all returns the containers that were inspected, by name.
func (i *inventory) all() []*container {
	return slices.SortedFunc(maps.Values(i.seen), func(a, b *container) int { return strings.Compare(a.Name, b.Name) })
}

// containers returns those of some names, and all that golem made. What is not there is left out.
func (e engine) containers(ctx context.Context, names ...string) ([]*container, error) {
	i := e.inventory()
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.listed {
		i.listed, i.err = true, e.list(ctx, i)
	}
	if i.err != nil {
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

// named returns the containers of some names or ids, and perhaps others. It takes one question, and no list of all
// containers.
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

// about returns all containers that those of some names have to do with: they themselves, and what stands beside them. If golem
// knows one of them, it is asked for by its name. Any other may be there under another name.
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

// list reads which containers there are.
func (e engine) list(ctx context.Context, i *inventory) error {
	all, err := e.askList(ctx)
	if e.isEmpty(err) {
		return nil
	}
	if err != nil {
		return e.unavailable(ctx, err)
	}
	for _, c := range all {
		i.names[c.ID] = c.name()
		i.ours[c.ID] = c.isOurs()
	}
	return nil
}

// unavailable says, while a run is planned, that an engine is of no use now: it does not answer, or nothing that makes sense. Then
// only the leaves that need it are left out.
func (e engine) unavailable(ctx context.Context, err error) error {
	if e.w.Applying || ctx.Err() != nil || errors.As(err, new(*NoEngineError)) {
		return err
	}
	return &port.UnavailableError{Err: err}
}

// inspect looks at containers by their ids or names. Some may not be there.
func (e engine) inspect(ctx context.Context, i *inventory, which []string) error {
	if len(which) == 0 {
		return nil
	}
	var found []*container
	err := e.existing(ctx, "containers", &found, append([]string{"inspect", "--type", "container"}, which...)...)
	if lacksStorage(err) {
		found, err = e.inspectEach(ctx, which)
	}
	if err != nil && !e.isEmpty(err) {
		return err
	}
	for _, c := range found {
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

// filtered returns the containers that a filter matches, including those that do not run. One that
// nobody inspected has no more than id and name, and is not golem's.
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

// find returns the first container of which is holds; nil for none.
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
