package container

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golem/internal/lists"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The resource types in the journal. A resource's name begins with its engine, like "podman:web".
const (
	Sort        = "container"
	NetworkSort = "network"
	imageSort   = "image" // an image that golem pulled, named as in the argument "image"
)

// Reconciler manages containers, NetworkReconciler networks, and ImageReconciler the images that golem pulled.
var (
	Reconciler        = reconciler{single.New[containerState](&Kind, containers{})}
	NetworkReconciler = networkReconciler{single.New[networkState](&NetworkKind, networks{})}
	ImageReconciler   = imageReconciler{single.New(&port.Kind{Sort: imageSort}, images{})}
)

// Short names for the generic types of package single.
type (
	view   = single.View[containerState]
	target = single.Target[containerState]
	change = single.Change[containerState]
)

// A reconciler extends single.Reconciler so that an undo stops containers first and removes pulled images (rollback.go).
// It also reports the volumes that stay (volumes.go), and readable secrets (exposed.go).
type reconciler struct {
	single.Reconciler[containerState]
}

// A containerState is the journal's state of one container. It omits most settings, like ports and mounts:
// changing them takes a new container, which has another ID.
type containerState struct {
	// ID is the container's id; "" if golem has yet to create it.
	ID string `json:"id,omitempty"`
	// Name is set only if somebody renamed the container.
	Name string `json:"name,omitempty"`
	// Make is the random value of LabelMake, if golem created the container.
	Make     string   `json:"make,omitempty"`
	Running  bool     `json:"running,omitempty"` // or paused
	Paused   bool     `json:"paused,omitempty"`
	Networks []string `json:"networks,omitempty"`
	// Aside is the id of the original container that golem replaced and renamed to NAME.found. AsideRuns is true if
	// somebody has started that container since.
	Aside     string `json:"aside,omitempty"`
	AsideRuns bool   `json:"aside_runs,omitempty"`
	// AsideLeaves are the networks to which golem had connected an adopted container. When golem replaces that
	// container, it disconnects it from them. Drift detection ignores this field.
	AsideLeaves []string `json:"aside_leaves,omitempty"`
	// Restart is the restart policy of a container that golem did not create; "" means "no". It is saved to undo a
	// replacement. Comparisons ignore it, because the container's owner may change it.
	Restart string `json:"restart,omitempty"`
	// Image is the id of the container's image; "" until the image is pulled, and in journals of golem 1.2 and older.
	// Tag is set if creating the container also points the declared tag at another image. Drift detection ignores both.
	Image string  `json:"image,omitempty"`
	Tag   tagMove `json:"tag,omitzero"`
	// Volumes are the container's anonymous volumes, or those that a new container gets from its predecessor. The journals of
	// golem 1.6 and older lack them. Drift detection ignores them.
	Volumes volumes `json:"volumes,omitempty"`
}

func (s containerState) There() bool { return s.ID != "" || s.Make != "" }

// word returns "running", "paused" or "stopped".
func (s containerState) word() string {
	switch {
	case s.Paused:
		return "paused"
	case s.Running:
		return "running"
	}
	return "stopped"
}

// asideName returns the name under which golem keeps an original container or image that it replaced.
func asideName(name string) string { return name + ".found" }

// formerName returns the temporary name of golem's old container while its replacement starts.
func formerName(name string) string { return name + ".former" }

// containers implements single.Resource for containers.
type containers struct{}

// Compared returns the state without the fields that comparisons ignore.
func (containers) Compared(s containerState) any {
	s.Restart, s.AsideLeaves, s.Image, s.Tag, s.Volumes = "", nil, "", tagMove{}, nil
	return s
}

func (containers) Name(g *scrolls.Glyph) string {
	return engineName(g) + ":" + port.Str(g.Attrs, "name")
}

// Preload inspects the containers in one batch per engine, and reports ports that are declared twice.
func (containers) Preload(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, resources []string) ([]port.Mistake, error) {
	for e, names := range byEngine(w, resources) {
		if _, err := e.about(ctx, names...); err != nil && ctx.Err() != nil {
			return nil, err // other errors are reported when each glyph is planned
		}
	}
	return sharedPorts(glyphs), nil
}

// byEngine groups resource names by engine.
func byEngine(w *port.World, resources []string) map[engine][]string {
	names := map[engine][]string{}
	for _, resource := range resources {
		e, name := splitResource(w, resource)
		names[e] = append(names[e], name)
	}
	return names
}

// Look returns the state of the named container. If somebody renamed golem's container, Look finds it by its key label.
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
		s.Image, s.Volumes = strings.TrimPrefix(c.Image, "sha256:"), c.anonymousVolumes()
		if policy := c.restart(); s.Make == "" && policy != "no" {
			s.Restart = policy
		}
	}
	if aside := byName(all, asideName(name)); aside != nil {
		s.Aside, s.AsideRuns = aside.ID, aside.up()
	}
	return s, nil
}

// Show returns a container's fields for the plan's JSON.
func (containers) Show(s containerState) map[string]any {
	if !s.There() {
		return nil
	}
	shown := map[string]any{"state": s.word()}
	if s.ID != "" {
		shown["id"] = s.ID
	}
	if s.Image != "" {
		shown["image_id"] = s.Image
	}
	return shown
}

// TellFound is a part of the port.ResourceType. It describes in a few words the container's state before golem managed it.
func (reconciler) TellFound(found json.RawMessage) string {
	var s containerState
	if json.Unmarshal(found, &s) != nil || !s.There() {
		return "nothing"
	}
	return "a container, " + s.word() + " (" + shortID(s.ID) + ")"
}

func shortID(id string) string { return id[:min(len(id), 12)] }

// foreseen returns a container's state after the changes that are planned so far. It returns false if that state is
// unknown, or if golem did not create the container.
func (e engine) foreseen(c *container) (containerState, bool) {
	if c.mark() == "" {
		return containerState{}, false
	}
	return Reconciler.Foreseen(e.w, e.resourceOf(c))
}

// resourceOf returns the journal's resource name for a container that golem created.
func (e engine) resourceOf(c *container) string {
	return e.name + ":" + strings.TrimPrefix(c.Config.Labels[LabelKey], Kind.Name+":")
}

// networksOf returns the sorted networks that a container glyph names, except "host" and "none".
func networksOf(g *scrolls.Glyph) []string {
	return lists.Without(lists.Union(containerArgumentsOf(g.Attrs).networks, nil), networkModes)
}

// newMark returns a unique value for LabelMake: random bytes and the current time.
func newMark() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	return fmt.Sprintf("%x-%d", b, time.Now().Unix())
}

// markedAt returns the timestamp in a value of LabelMake. Older versions of golem wrote no timestamp.
func markedAt(mark string) (time.Time, bool) {
	_, text, _ := strings.Cut(mark, "-")
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0), err == nil
}
