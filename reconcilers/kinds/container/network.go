package container

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// NetworkKind is the kind "network".
var NetworkKind = port.Kind{
	Sort: NetworkSort,
	Kind: scrolls.Kind{
		Name: "network", Version: 1, LabelAttr: "name",
		Doc: "A podman or docker network for containers. An existing network is used as it is, and never removed; golem " +
			"refuses it if it does not match. A network cannot be changed, so golem replaces its own with a new one and " +
			"moves its containers there. If a container that golem did not create is on the network, golem neither changes " +
			"nor removes the network, and names that container. When you remove the glyph from the scroll, golem removes a " +
			"network that it created. The containers of a `compose` project that the same run removes do not keep it.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The network's name. Defaults to the label."},
			{
				Name: "driver", Type: cty.String, Exposed: scrolls.InArguments, Default: "the engine's, `bridge`",
				Doc: "The network driver: `bridge`, `macvlan`, `ipvlan`, or another that the engine has.",
			},
			{Name: "subnet", Type: cty.String, Exposed: scrolls.InArguments, Default: "a free one", Doc: "The address range, like `10.9.0.0/24`."},
			{
				Name: "gateway", Type: cty.String, Exposed: scrolls.InArguments, Default: "the subnet's first address",
				Doc: "The host's address in the network. Needs a `subnet`.",
			},
			{Name: "internal", Type: cty.Bool, Default: "`false`", Doc: "Whether containers can reach only each other, and nothing outside."},
			{Name: "labels", Type: cty.Map(cty.String), Exposed: scrolls.InArguments, Doc: "Additional labels."},
			{
				Name: "options", Type: cty.Map(cty.String), Exposed: scrolls.InArguments,
				Doc: "The driver's options, like `mtu`, under the engine's names for them.",
			},
			{Name: "engine", Type: cty.String, Default: "`podman`", Doc: "`podman` or `docker`."},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{networkArgumentsOf(a).name} },
		Check:     checkNetwork,
		Canonical: canonicalNetwork,
	},
	Traits: networkTraits,
}

// networkArguments are the arguments of a network glyph. An unset argument has its zero value.
type networkArguments struct {
	name, driver, subnet, gateway, engine string
	labels, options                       map[string]any
	internal                              bool

	// These distinguish an unset argument from an empty or false one.
	hasDriver, hasSubnet, hasGateway, hasEngine, hasInternal bool
}

func networkArgumentsOf(a scrolls.Attrs) networkArguments {
	args := networkArguments{name: port.Str(a, "name"), labels: port.Object(a, "labels"), options: port.Object(a, "options")}
	args.driver, args.hasDriver = a["driver"].(string)
	args.subnet, args.hasSubnet = a["subnet"].(string)
	args.gateway, args.hasGateway = a["gateway"].(string)
	args.engine, args.hasEngine = a["engine"].(string)
	args.internal, args.hasInternal = a["internal"].(bool)
	return args
}

// isBridge reports whether the network uses the default driver.
func (args networkArguments) isBridge() bool { return args.driver == "" || args.driver == "bridge" }

// checkNetwork validates a network's arguments, without a host.
func checkNetwork(a scrolls.Attrs) []scrolls.Problem {
	var p problems
	args := networkArgumentsOf(a)
	if args.hasEngine {
		p.checkEngine(args.engine)
	}
	name := args.name
	isReserved := slices.Contains(networkModes, name) || name == "bridge" || name == "default"
	if !nameForm().MatchString(name) || isReserved {
		p.add("name", "Not a network's name", "%q must be letters, digits, \"_\", \".\" and \"-\", and not a word of the engine's own.", name)
	}
	if text := args.driver; args.hasDriver && !nameForm().MatchString(text) {
		p.add("driver", "Not a driver", "%q is not the name of a driver, like \"bridge\".", text)
	}
	subnet := args.subnet
	prefix, err := netip.ParsePrefix(subnet)
	if args.hasSubnet && (err != nil || prefix.Masked() != prefix) {
		p.add("subnet", "Not a subnet", "%q is not a subnet, like \"10.9.0.0/24\" or \"fd00:9::/64\".", subnet)
	}
	if args.hasGateway {
		text := args.gateway
		ip, gerr := netip.ParseAddr(text)
		switch {
		case !args.hasSubnet:
			p.add("gateway", "Gateway without a subnet", "Write the subnet that %q lies in.", text)
		case gerr != nil || (err == nil && !prefix.Contains(ip)):
			p.add("gateway", "Not a gateway", "%q is not an address in %s.", text, subnet)
		}
	}
	checkKeys := func(attr string, values map[string]any) {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			isGolemsLabel := attr == "labels" && strings.HasPrefix(key, labelPrefix)
			if key == "" || strings.ContainsAny(key, "= \n") || isGolemsLabel {
				p.add(attr, "Not a name", "%q cannot stand here: no blanks, no \"=\", and no label that begins with %q, which is golem's.", key, labelPrefix)
			}
		}
	}
	checkKeys("labels", args.labels)
	checkKeys("options", args.options)
	return p
}

// canonicalNetwork normalizes a network's arguments for hashing: it drops defaults and empty maps.
func canonicalNetwork(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a)
	maps.DeleteFunc(c, func(name string, value any) bool {
		switch name {
		case "engine":
			return value == "podman"
		case "driver":
			return value == "bridge"
		case "internal":
			return value == false
		case "labels", "options":
			return len(port.Object(a, name)) == 0
		}
		return false
	})
	return c
}
