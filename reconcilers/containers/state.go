package containers

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

// How the journal sorts what an engine has. A resource begins with the engine's name, like
// "podman:web".
const (
	Sort        = "container"
	NetworkSort = "network"
	imageSort   = "image" // one that golem pulled, named as the glyph has it
)

// Reconciler keeps containers, NetworkReconciler networks, and ImageReconciler the images that golem
// pulled.
var (
	Reconciler        = reconciler{single.New[containerState](&Kind, containers{})}
	NetworkReconciler = networkReconciler{single.New(&NetworkKind, networks{})}
	ImageReconciler   = imageReconciler{single.New(&port.Kind{Sort: imageSort}, images{})}
)

// These are the types of the package single, for containers.
type (
	view   = single.View[containerState]
	target = single.Target[containerState]
	change = single.Change[containerState]
)

// A reconciler keeps containers. Unlike other single things, they run, and may bring an image
// (rollback.go).
type reconciler struct {
	single.Reconciler[containerState]
}

// A containerState is what golem knows of the container of one name. It does not say what the
// container is made of: that cannot change without a new id or mark.
type containerState struct {
	// ID is the container's; "" for one that golem has yet to make.
	ID string `json:"id,omitempty"`
	// Name is what somebody renamed it to.
	Name string `json:"name,omitempty"`
	// Make is the mark of one that golem made: a random text in a label.
	Make     string   `json:"make,omitempty"`
	Running  bool     `json:"running,omitempty"` // or paused
	Paused   bool     `json:"paused,omitempty"`
	Networks []string `json:"networks,omitempty"`
	// Aside is the id of the original container, which made room for golem's. AsideRuns says that
	// somebody started it since.
	Aside     string `json:"aside,omitempty"`
	AsideRuns bool   `json:"aside_runs,omitempty"`
	// AsideLeaves are the networks on which golem had put the original container, and which that leaves when it makes room. They
	// are never compared.
	AsideLeaves []string `json:"aside_leaves,omitempty"`
	// Restart is when the engine starts a container that golem did not make; "" for never. It is kept for one that makes
	// room, and never compared: whoever made the container may change it.
	Restart string `json:"restart,omitempty"`
}

func (s containerState) There() bool { return s.ID != "" || s.Make != "" }

// word says in one word whether the container runs.
func (s containerState) word() string {
	switch {
	case s.Paused:
		return "paused"
	case s.Running:
		return "running"
	}
	return "stopped"
}

// asideName is the name of an original container that made room for golem's.
func asideName(name string) string { return name + ".found" }

// formerName is the name of golem's own container while a new one takes its place.
func formerName(name string) string { return name + ".former" }

// containers looks at containers and changes them.
type containers struct{}

// Compared returns a state without what is only kept.
func (containers) Compared(s containerState) any {
	s.Restart, s.AsideLeaves = "", nil
	return s
}

func (containers) Name(g *scrolls.Glyph) string {
	return engineName(g) + ":" + port.Str(g.Attrs, "name")
}

// Preload asks each engine once for all containers.
func (containers) Preload(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, resources []string) ([]port.Mistake, error) {
	if mistakes := needsHost(w, glyphs); len(mistakes) > 0 {
		return mistakes, nil
	}
	for e, names := range byEngine(w, resources) {
		if _, err := e.about(ctx, names...); err != nil && ctx.Err() != nil {
			return nil, err // the turn of each glyph tells of any other error
		}
	}
	return sharedPorts(glyphs), nil
}

// byEngine returns the names of resources in each engine.
func byEngine(w *port.World, resources []string) map[engine][]string {
	names := map[engine][]string{}
	for _, resource := range resources {
		e, name := splitResource(w, resource)
		names[e] = append(names[e], name)
	}
	return names
}

// needsHost refuses all glyphs if the host is only a file tree.
func needsHost(w *port.World, glyphs []*scrolls.Glyph) []port.Mistake {
	if w.Host.Booted {
		return nil
	}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		mistakes = append(mistakes, port.Mistake{Glyph: g, Problem: scrolls.Problem{
			Summary: "Needs a live host", Detail: fmt.Sprintf("A %s needs a host that runs, and this is a file tree.", g.Kind),
		}})
	}
	return mistakes
}

// Look finds a container by its name, or golem's own by its key if somebody renamed it.
func (containers) Look(ctx context.Context, w *port.World, resource string) (containerState, error) {
	e, name := splitResource(w, resource)
	all, err := e.about(ctx, name)
	if err != nil {
		return containerState{}, err
	}
	var s containerState
	c := byName(all, name)
	if c == nil {
		if all, err = e.containers(ctx, asideName(name)); err != nil {
			return s, err
		}
		key := string(scrolls.MakeKey(Kind.Name, name))
		if c = find(all, func(c *container) bool { return c.mark() != "" && c.Config.Labels[LabelKey] == key }); c != nil {
			s.Name = c.Name
		}
	}
	if c != nil {
		s.ID, s.Make, s.Running, s.Paused, s.Networks = c.ID, c.mark(), c.up(), c.State.Paused, c.networks()
		if policy := c.restart(); s.Make == "" && policy != "no" {
			s.Restart = policy
		}
	}
	if aside := byName(all, asideName(name)); aside != nil {
		s.Aside, s.AsideRuns = aside.ID, aside.up()
	}
	return s, nil
}

// Show returns what a plan's JSON says of a container.
func (containers) Show(s containerState) map[string]any {
	if !s.There() {
		return nil
	}
	shown := map[string]any{"state": s.word()}
	if s.ID != "" {
		shown["id"] = s.ID
	}
	return shown
}

// TellsPorts implements port.PortTeller.
func (reconciler) TellsPorts() {}

// TellFound implements port.Teller.
func (reconciler) TellFound(found json.RawMessage) string {
	var s containerState
	if json.Unmarshal(found, &s) != nil || !s.There() {
		return "nothing"
	}
	return "a container, " + s.word() + " (" + shortID(s.ID) + ")"
}

func shortID(id string) string { return id[:min(len(id), 12)] }

// foreseen returns what the run so far leaves of a container that golem made, if that is known.
func (e engine) foreseen(c *container) (containerState, bool) {
	if c.mark() == "" {
		return containerState{}, false
	}
	return Reconciler.Foreseen(e.w, e.resourceOf(c))
}

// resourceOf returns the resource of a container that golem made.
func (e engine) resourceOf(c *container) string {
	return e.name + ":" + strings.TrimPrefix(c.Config.Labels[LabelKey], Kind.Name+":")
}

// without returns the names in a list that another list does not have.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// union returns the names of two lists, each once and in order.
func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// networksOf returns the networks of the engine that a glyph puts its container on, in order.
func networksOf(g *scrolls.Glyph) []string {
	return without(union(port.Strings(g.Attrs, "networks"), nil), noNetworks)
}

// newMark returns a new mark for a container or network: random bytes, and the time.
func newMark() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	return fmt.Sprintf("%x-%d", b, time.Now().Unix())
}

// markedAt returns the time in a mark. Those of an older golem have none.
func markedAt(mark string) (time.Time, bool) {
	_, text, _ := strings.Cut(mark, "-")
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0), err == nil
}
