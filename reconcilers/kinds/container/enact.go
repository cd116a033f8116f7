package container

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An operation applies one change to one container. It inspects the containers involved once, and then updates
// its copies of them as it renames, starts and stops them.
type operation struct {
	w    *port.World
	e    engine
	name string
	change
	glyph *scrolls.Glyph // the declaration from which a new container is created
	all   []*container
}

// newOperation inspects the containers that a change involves.
func newOperation(ctx context.Context, w *port.World, c change) (*operation, error) {
	e, name := splitResource(w, c.Resource)
	o := &operation{w: w, e: e, name: name, change: c, glyph: c.GlyphOf()}
	names := []string{name, asideName(name), formerName(name)}
	var err error
	if c.Undo { // the container may have been renamed since the change, so list all containers that golem created
		o.all, err = e.containers(ctx, names...)
	} else {
		o.all, err = e.named(ctx, append(names, c.From.ID, c.To.ID, c.To.Aside)...)
	}
	return o, err
}

// Enact applies a change to a container. A replaced container is stopped and renamed, and is only removed after the new
// container has started, so a failed start loses nothing.
func (containers) Enact(ctx context.Context, w *port.World, _ port.Store, c change) error {
	o, err := newOperation(ctx, w, c)
	if err == nil && c.Undo {
		err = o.removeHalfMade(ctx)
	}
	if err == nil {
		err = o.moveTag(ctx)
	}
	if err != nil {
		return err
	}
	there, err := o.find()
	if c.Undo && port.IsGone(err) {
		c.To = containerState{}
		return cmp.Or(containers{}.Enact(ctx, w, nil, c), err)
	}
	if err == nil {
		there, err = o.giveUpStuck(ctx, there)
	}
	if err != nil {
		return err
	}
	makes := there == nil && c.To.Make != ""
	var from image
	if makes {
		if from, err = o.prepare(ctx); err != nil {
			return err
		}
	}
	if err := o.makeRoom(ctx, there, makes); err != nil {
		return err
	}
	if makes {
		there, err = o.create(ctx, from)
	} else if there != nil && there.Name != o.name {
		err = o.rename(ctx, there, o.name)
	}
	if err == nil && there != nil {
		err = o.settle(ctx, there, makes)
	}
	if err == nil && makes && !o.Reverse {
		err = o.recordVolumes(ctx, there)
	}
	if err == nil {
		err = o.settleAside(ctx)
	}
	if err == nil {
		err = changeHolds(ctx, w, c.Step, c.Undo)
	}
	if err != nil {
		return err
	}
	old := byMark(o.all, c.From.Make)
	if old == nil || c.From.Make == c.To.Make || old.ID == c.To.Aside {
		return nil
	}
	return o.remove(ctx, old)
}

// find returns the existing container that the target state refers to. It returns nil if that container must be
// created first, or if the target state has no container.
func (o *operation) find() (*container, error) {
	if c := byID(o.all, o.To.ID); c != nil || !o.To.There() {
		return c, nil
	}
	if o.To.Make == "" {
		return nil, &port.GoneError{What: fmt.Sprintf("restore %s as the container %s", o.name, shortID(o.To.ID))}
	}
	return byMark(o.all, o.To.Make), nil
}

// makeRoom frees the declared name by renaming or removing the container that has it. It fails if golem does not manage
// that container. The argument "there" is the container that should get the name; "makes" is true if it must first be created.
func (o *operation) makeRoom(ctx context.Context, there *container, makes bool) error {
	c := byName(o.all, o.name)
	aside := formerName(o.name)
	switch {
	case c == nil || c == there:
		return nil
	case o.To.Aside != "" && c.ID == o.To.Aside:
		aside = asideName(o.name)
	case o.From.Make == "" || c.mark() != o.From.Make:
		return fmt.Errorf("make room for %s: %w: somebody else's container has that name now", o.name, replace.ErrMoved)
	case !makes:
		return o.remove(ctx, c)
	}
	if aside == asideName(o.name) {
		if err := o.disableRestart(ctx, c); err != nil {
			return err
		}
		leaves := o.To.AsideLeaves
		if o.Undo && o.From.ID == c.ID {
			leaves = o.From.AsideLeaves
		}
		if err := o.disconnect(ctx, c, leaves); err != nil {
			return err
		}
	}
	if err := o.stop(ctx, c); err != nil {
		return err
	}
	return o.rename(ctx, c, aside)
}

func (o *operation) rename(ctx context.Context, c *container, name string) error {
	err := o.e.do(ctx, "rename the container "+c.Name, "rename", c.ID, name)
	if err == nil {
		c.Name = name
	}
	return err
}

func (o *operation) start(ctx context.Context, c *container) error {
	if err := o.finishStop(ctx, c); err != nil {
		return err
	}
	err := o.e.do(ctx, "start the container "+c.Name, "start", c.ID)
	if err == nil {
		c.State.Running, c.RestartCount = true, 0
	}
	return err
}

func (o *operation) stop(ctx context.Context, c *container) error {
	if !c.up() {
		err := o.finishStop(ctx, c)
		if o.Undo && isStuck(err) { // the container was already stuck in "stopping" before the change that is being undone
			return nil
		}
		return err
	}
	if err := o.unpause(ctx, c); err != nil { // no engine stops a paused container
		return err
	}
	if err := o.e.do(ctx, "stop the container "+c.Name, "stop", c.ID); err != nil {
		return err
	}
	c.State.Running = false
	return o.awaitPorts(ctx, c)
}

func (o *operation) unpause(ctx context.Context, c *container) error {
	if !c.State.Paused {
		return nil
	}
	err := o.e.do(ctx, "let the container "+c.Name+" go on", "unpause", c.ID)
	if err == nil {
		c.State.Running, c.State.Paused = true, false
	}
	return err
}

// remove removes a container that golem created, with those of its anonymous volumes that are empty.
func (o *operation) remove(ctx context.Context, c *container) error {
	if err := o.stop(ctx, c); err != nil && !isStuck(err) {
		return err
	}
	o.all = slices.DeleteFunc(slices.Clone(o.all), func(other *container) bool { return other == c })
	if err := o.e.do(ctx, "remove the container "+c.Name, "rm", "--force", c.ID); err != nil {
		return err
	}
	return o.removeEmptyVolumes(ctx, c)
}

// settle brings a container's restart policy, networks and run state to the target state.
func (o *operation) settle(ctx context.Context, c *container, made bool) error {
	if err := o.restoreRestart(ctx, c); err != nil {
		return err
	}
	if err := o.connect(ctx, c, made); err != nil {
		return err
	}
	return o.run(ctx, c)
}

// connect connects the container to the target state's networks, and disconnects it from the networks that the change
// drops. Connections that somebody else added stay.
func (o *operation) connect(ctx context.Context, c *container, made bool) error {
	missing := lists.Without(o.To.Networks, c.networks())
	if made && len(missing) > 0 { // the engine may have connected the new container by itself
		now, err := o.reinspect(ctx, c)
		if err != nil {
			return err
		}
		missing = lists.Without(missing, now.networks())
	}
	for _, n := range missing {
		if err := o.e.do(ctx, "put the container "+o.name+" on the network "+n, "network", "connect", n, c.ID); err != nil {
			return err
		}
	}
	if made {
		return nil
	}
	return o.disconnect(ctx, c, lists.Without(o.From.Networks, o.To.Networks))
}

// disconnect disconnects a container from each of the networks to which it is connected.
func (o *operation) disconnect(ctx context.Context, c *container, networks []string) error {
	for _, n := range networks {
		if !slices.Contains(c.networks(), n) {
			continue
		}
		if err := o.e.do(ctx, "take the container "+o.name+" off the network "+n, "network", "disconnect", n, c.ID); err != nil {
			return err
		}
	}
	return nil
}

// reinspect inspects a container again, bypassing the cache. It fails if the container is gone.
func (o *operation) reinspect(ctx context.Context, c *container) (*container, error) {
	o.e.forget()
	all, err := o.e.named(ctx, c.ID)
	now := byID(all, c.ID)
	if err == nil && now == nil {
		err = fmt.Errorf("look for the container %s: %w: it is gone", o.name, replace.ErrMoved)
	}
	return now, err
}

// run starts, stops or pauses the container.
func (o *operation) run(ctx context.Context, c *container) error {
	if !o.To.Running {
		return o.stop(ctx, c)
	}
	if !c.up() {
		if err := o.start(ctx, c); err != nil {
			return err
		}
	}
	if o.To.Paused {
		if c.State.Paused {
			return nil
		}
		return o.e.do(ctx, "pause the container "+o.name+" again", "pause", c.ID)
	}
	if err := o.unpause(ctx, c); err != nil || o.Reverse {
		return err
	}
	return o.watch(ctx, c)
}

// watch fails if the container does not stay up for the policy's stays_up. Most faults show at once, so it also looks after a second.
func (o *operation) watch(ctx context.Context, c *container) error {
	if err := o.lookAfter(ctx, c, time.Second, "it ended at once"); err != nil || o.w.UpTime <= time.Second {
		return err
	}
	return o.lookAfter(ctx, c, o.w.UpTime-time.Second, fmt.Sprint("it ended within ", o.w.UpTime))
}

// lookAfter waits, and then fails if the container has exited since its start. ended begins the cause of that failure.
func (o *operation) lookAfter(ctx context.Context, c *container, pause time.Duration, ended string) error {
	if err := o.w.Host.Wait(ctx, pause); err != nil {
		return err
	}
	now, err := o.reinspect(ctx, c)
	switch {
	case err != nil:
		return err
	case !now.up() && now.State.Error != "":
		return o.ended(ctx, now, now.State.Error)
	case !now.up():
		return o.ended(ctx, now, fmt.Sprintf("%s, with exit code %d", ended, now.State.ExitCode))
	case now.RestartCount > c.RestartCount:
		return o.ended(ctx, now, ended+", and is started again and again")
	}
	return nil
}

// settleAside stops NAME.found, the adopted container that golem replaced and kept, if somebody has started it.
// When that stop is rolled back, settleAside starts the container again.
func (o *operation) settleAside(ctx context.Context) error {
	c := byID(o.all, o.To.Aside)
	switch {
	case c == nil || c.up() == o.To.AsideRuns:
		return nil
	case c.up():
		return o.stop(ctx, c)
	case o.From.Aside != o.To.Aside:
		return nil
	}
	return o.start(ctx, c)
}

// ended returns the error for a container that did not stay up, with the end of its log.
func (o *operation) ended(ctx context.Context, c *container, why string) error {
	return &endedError{name: o.name, why: why, lines: o.e.lastLines(ctx, c, o.glyph)}
}

// lastLines returns the end of a container's log, or nil if the engine cannot read it.
func (e engine) lastLines(ctx context.Context, c *container, g *scrolls.Glyph) []string {
	text, err := e.program().LogTail(ctx, c.ID)
	if err != nil {
		return nil
	}
	if slices.Contains(g.Secret, "command") {
		text = "(its command is sensitive: what it said is not shown)"
	}
	return host.LastLines(text)
}

// An endedError reports that a container exited right after its start.
type endedError struct {
	name, why string
	lines     []string // the last lines of the container's log
}

func (e *endedError) Error() string {
	return strings.Join(append([]string{fmt.Sprintf("start the container %s: %s", e.name, e.why)}, e.lines...), "\n")
}

// Retryable returns true: the container may stay up at the next attempt.
func (*endedError) Retryable() bool { return true }

// Diagnose returns the error's message and the container's log separately.
func (e *endedError) Diagnose() (cause string, found []host.Diagnostic) {
	if len(e.lines) > 0 {
		found = []host.Diagnostic{{Kind: "log", Of: e.name, Lines: e.lines}}
	}
	return (&endedError{name: e.name, why: e.why}).Error(), found
}
