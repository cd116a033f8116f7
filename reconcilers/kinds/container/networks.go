package container

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A networkReconciler manages the kind "network".
type networkReconciler struct {
	single.Reconciler[networkState]
}

// A networkState identifies a network by its id, and by its LabelMake if golem created it. Networks are immutable, so
// the state needs no settings.
type networkState struct {
	ID   string `json:"id,omitempty"`
	Make string `json:"make,omitempty"`
}

func (s networkState) There() bool { return s.ID != "" || s.Make != "" }

// Short names for the generic types of package single.
type (
	networkView   = single.View[networkState]
	networkTarget = single.Target[networkState]
	networkChange = single.Change[networkState]
)

// TellFound is a part of the port.ResourceType. It describes in a few words the network's state before golem managed it.
func (networkReconciler) TellFound(found json.RawMessage) string {
	var s networkState
	if json.Unmarshal(found, &s) != nil || !s.There() {
		return "nothing"
	}
	return "a network (" + shortID(s.ID) + ")"
}

// A network is the output of "network inspect" for one network.
type network struct {
	ID       string
	Name     string
	Driver   string
	Internal bool
	Labels   map[string]string
	Options  map[string]string
	// Interface is the host's interface in the network. Only podman reports it.
	Interface string                    `json:"network_interface"`
	Subnets   []subnet                  // only podman sets this field
	IPAM      struct{ Config []subnet } // docker reports its subnets here
	cniNetwork
}

type subnet struct{ Subnet, Gateway string }

func (n *network) subnets() []subnet { return slices.Concat(n.Subnets, n.IPAM.Config) }

// A networkCache caches the networks of one engine.
type networkCache struct {
	mu    sync.Mutex
	all   bool                // true once the map below has all of the engine's networks
	known map[string]*network // by name; nil for a network that does not exist
}

// knownNetworks inspects the named networks, or all networks if names is empty, and returns a copy of the whole cache.
func (e engine) knownNetworks(ctx context.Context, names ...string) (map[string]*network, error) {
	m := port.Remember(e.w, "networks:"+e.name, func() *networkCache { return &networkCache{known: map[string]*network{}} })
	m.mu.Lock()
	defer m.mu.Unlock()
	all := len(names) == 0
	if all && !m.all {
		out, err := e.ask(ctx, "network", "ls", "--format", "{{.Name}}")
		if err != nil && !e.isEmpty(err) {
			return nil, err
		}
		names = strings.Fields(out)
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, asked := m.known[name]
		return asked || m.all
	})
	if len(names) > 0 {
		var found []*network
		err := e.existing(ctx, "networks", &found, append([]string{"network", "inspect"}, names...)...)
		if err != nil && !e.isEmpty(err) {
			return nil, err
		}
		for _, name := range names {
			m.known[name] = nil
		}
		for _, n := range found {
			n.complete()
			m.known[n.Name] = n // use the reported name: the engine also matches a requested name as an id prefix
		}
	}
	m.all = m.all || all
	return maps.Clone(m.known), nil
}

// network returns the network with a name, or nil if it does not exist.
func (e engine) network(ctx context.Context, name string) (*network, error) {
	known, err := e.knownNetworks(ctx, name)
	return known[name], err
}

// networks returns all of the engine's networks, sorted by name.
func (e engine) networks(ctx context.Context) ([]*network, error) {
	known, err := e.knownNetworks(ctx)
	all := slices.DeleteFunc(slices.Collect(maps.Values(known)), func(n *network) bool { return n == nil })
	slices.SortFunc(all, func(a, b *network) int { return strings.Compare(a.Name, b.Name) })
	return all, err
}

// networks implements single.Resource for networks.
type networks struct{}

func (networks) Name(g *scrolls.Glyph) string { return containers{}.Name(g) }

// Preload inspects the networks in one batch per engine, and reports overlapping subnets.
func (n networks) Preload(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, resources []string) ([]port.Mistake, error) {
	for e, names := range byEngine(w, resources) {
		if slices.ContainsFunc(glyphs, func(g *scrolls.Glyph) bool {
			_, own := ownSubnet(g)
			return own && engineName(g) == e.name && w.Record(NetworkSort, n.Name(g)) == nil
		}) {
			names = nil // inspect all networks: any of them may overlap with the new subnet
		}
		if _, err := e.knownNetworks(ctx, names...); err != nil && ctx.Err() != nil {
			return nil, err // other errors are reported when each glyph is planned
		}
	}
	return sharedSubnets(glyphs), nil
}

func (networks) Look(ctx context.Context, w *port.World, resource string) (networkState, error) {
	e, name := splitResource(w, resource)
	n, err := e.network(ctx, name)
	if n == nil || err != nil {
		return networkState{}, err
	}
	return networkState{ID: n.ID, Make: n.Labels[LabelMake]}, nil
}

// Show returns a network's fields for the plan's JSON.
func (networks) Show(s networkState) map[string]any {
	if s.ID == "" {
		return nil
	}
	return map[string]any{"id": s.ID}
}

// Want plans a declared network. golem creates a missing network, and replaces its own if the glyph changed.
// It refuses somebody else's network unless that already matches the glyph.
func (networks) Want(ctx context.Context, w *port.World, v networkView) (networkTarget, error) {
	e, name := splitResource(w, v.Resource)
	isOwn := !v.First() && v.Left.Make != "" && v.Now.Make == v.Left.Make
	same := v.Old != nil && NetworkKind.CID(v.Old) == NetworkKind.CID(v.Glyph)
	made := summary(v.Glyph)
	to := networkTarget{To: networkState{Make: newMark()}, Effect: port.EffectWrite, Reason: made}
	switch {
	case !v.Now.There():
		if same {
			to.Reason = "removed by hand"
			to.AddNote(made)
		}
		return to, nil
	case isOwn && same:
		return networkTarget{To: v.Now, Reason: "already correct"}, nil
	case isOwn:
		ends, err := e.endpoints(ctx, name)
		if err != nil {
			return to, err
		}
		if others := strangers(ends); others != "" {
			return to, refuse("name", "Network is in use", "the network %s has to be recreated for this change, but golem did not make %s on it. "+
				"Disconnect each such container from the network first", host.Quoted(name), others)
		}
		if r, err := e.version(ctx); err != nil {
			return to, err
		} else if e.name == "podman" && r.before(4, 0) && len(ends) > 0 {
			return to, refuse("name", "Network is in use", "the network %s has to be recreated for this change, but podman %d.%d cannot disconnect a container permanently. "+
				"Remove its containers from the scroll first, or give the new network another name", host.Quoted(name), r.major, r.minor)
		}
		to.Reason = strings.TrimSuffix("golem removes it and creates it again, because a network cannot be changed: "+made, ": ")
		var moved []string
		for _, end := range ends {
			moved = append(moved, end.Name)
		}
		if len(moved) > 0 {
			to.Reason += "; " + port.NounNames("container", moved) + " is cut off from it and put on the new one"
		}
		return to, nil
	}
	n, err := e.network(ctx, name)
	if err != nil || n == nil {
		return networkTarget{To: v.Now}, err
	}
	if differs := n.differences(v.Glyph); len(differs) > 0 {
		attr, _, _ := strings.Cut(differs[0], " ")
		return to, refuse(strings.TrimSuffix(attr, ","), "Network already exists",
			"the network %s was not created by golem, and is not as declared: %s. Declare it as it is, or choose another name", host.Quoted(name), phrases.AndList(differs))
	}
	to = networkTarget{To: v.Now, Reason: "already correct; golem leaves it as it is"}
	if !v.First() && v.Left.Make != "" {
		to.Found = &v.Now // somebody replaced golem's network with their own, which an undo must leave in place
	}
	return to, nil
}

// summary describes a network for the plan, like "10.9.0.0/24, internal". It is empty for a sensitive glyph.
func summary(g *scrolls.Glyph) string {
	var parts []string
	args := networkArgumentsOf(g.Attrs)
	if args.subnet != "" {
		parts = append(parts, args.subnet)
	}
	if !args.isBridge() {
		parts = append(parts, args.driver)
	}
	if args.internal {
		parts = append(parts, "internal")
	}
	if len(parts) == 0 || port.Secret(g) {
		return ""
	}
	return strings.Join(parts, ", ")
}

// differences lists the arguments in which the network differs from a glyph. It ignores unset arguments.
func (n *network) differences(g *scrolls.Glyph) []string {
	var names []string
	args := networkArgumentsOf(g.Attrs)
	if args.hasDriver && n.Driver != args.driver {
		names = append(names, fmt.Sprintf("driver %s, not %s", n.Driver, args.driver))
	}
	if args.hasSubnet {
		have, want := "", args.subnet
		for _, s := range n.subnets() {
			if have = s.Subnet; have == want {
				break
			}
		}
		if have != want {
			names = append(names, fmt.Sprintf("subnet %s, not %s", have, want))
		}
	}
	if args.hasGateway && !slices.ContainsFunc(n.subnets(), func(s subnet) bool { return s.Gateway == args.gateway }) {
		names = append(names, "gateway, not "+args.gateway)
	}
	if args.hasInternal && n.Internal != args.internal {
		names = append(names, fmt.Sprintf("internal %v, not %v", n.Internal, args.internal))
	}
	for key, value := range args.labels {
		if n.Labels[key] != value {
			names = append(names, "labels "+key)
		}
	}
	for key, value := range args.driverOptions() {
		if n.Options[key] != value {
			names = append(names, "options "+key)
		}
	}
	slices.Sort(names)
	return names
}

// driverOptions returns the argument "options" with the engine's own keys: docker has a longer key for "mtu".
func (args networkArguments) driverOptions() map[string]any {
	options := maps.Clone(args.options)
	if value, ok := options["mtu"]; ok && args.engine == "docker" {
		delete(options, "mtu")
		options["com.docker.network.driver.mtu"] = value
	}
	return options
}

// Undeclare plans a network that was removed from the scroll. golem removes a network that it created, once no container
// is connected to it.
func (networks) Undeclare(ctx context.Context, w *port.World, v networkView) (networkTarget, error) {
	leave := func(reason string) (networkTarget, error) { return networkTarget{Forget: true, Reason: reason}, nil }
	switch {
	case !v.Now.There():
		return leave("already gone")
	case v.Left.Make == "":
		return leave("it was there before golem; left as it is")
	case v.Found.There() && v.Found.Make == "":
		return leave("it was there before golem, which only repaired it; left as it is")
	case v.Now.Make != v.Left.Make:
		return leave("golem did not create the network that is there now; left as it is")
	}
	e, name := splitResource(w, v.Resource)
	ends, err := e.endpoints(ctx, name)
	if err != nil {
		return networkTarget{}, err
	}
	ends = slices.DeleteFunc(ends, func(end endpoint) bool { return compose.RemovesContainer(w, end.ID) })
	if others := strangers(ends); others != "" {
		mayBeFreed := !v.LastWave || (v.Planned != nil && v.Planned.Acts) // removing a compose project may free the network; if that failed, the next run tries again
		if mayBeFreed && e.name == "docker" && compose.HasUndeclaredProject(w) {
			return networkTarget{Postpone: true}, nil
		}
		return leave("left as it is: " + others + " is on it, and golem did not create that")
	}
	for _, end := range ends {
		left, known := Reconciler.Foreseen(w, end.resource)
		goes := known && !slices.Contains(left.Networks, name) // the plan has already disconnected the container
		switch {
		case end.stays:
			return leave("left as it is: the container " + end.Name + " is on it")
		case v.LastWave && w.Applying, !v.LastWave && !goes: // wait for the end of the run; if the container is still connected then, wait for the next run
			return networkTarget{Postpone: true}, nil
		}
	}
	return networkTarget{Effect: port.EffectDelete, Reason: "golem created it"}, nil
}
