package service

import (
	"maps"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// Sort is the journal's resource type for the system's units.
const Sort = port.UnitSort

// Kind defines the "service" glyph, which starts, stops, enables or masks a systemd unit.
var Kind = port.Kind{Sort: Sort, Traced: true, Kind: words, Triggers: triggersOf, Form: formOf, Traits: traits}

// formOf returns the kind's variant for a user's unit if the argument user is set, and otherwise nil.
func formOf(a scrolls.Attrs) *port.Kind {
	if argumentsOf(a).hasUser {
		return &userForm
	}
	return nil
}

// words declares the arguments of a service.
var words = scrolls.Kind{
	Name: "service", Version: 1, SharedByScrolls: true, LabelAttr: "unit", Combines: true,
	Doc: "The state of an existing systemd unit: from a package, from a file in the same scroll, or your own. golem records " +
		"the unit's original state before it first changes it. Without `state`, golem only reloads or restarts the unit " +
		"while it runs, and starts it again if that takes it down. If systemd cannot load a unit whose file the scroll writes, and that unit runs " +
		"or is declared, the leaf fails and the old file comes back.\n\n" +
		"When golem stops a service, it also stops the sockets, timers and paths that would start it again. Units that golem " +
		"started because this one needs them stop with it, once nothing else needs them. Any type of unit works; a name " +
		"without a suffix means a `.service`. When you remove the glyph from the scroll, golem stops a unit that it started, " +
		"and removes exactly the links that it created to enable or mask it. Services that ran before golem keep running, and " +
		"golem starts nothing.\n\n" +
		"When the files in `reload_on` leave the scroll, golem reloads a running unit once their originals are back, even if " +
		"the service's own glyph leaves too. It does not restart the unit then: for `restart_on`, golem tells you the " +
		"command.",
	Attrs: []scrolls.Attr{
		{Name: "unit", Type: cty.String, Doc: "The unit's name. Defaults to the label."},
		{Name: "user", Type: cty.String, Default: "the system", Doc: "The user whose own systemd has the unit, as with `systemctl --user`."},
		{Name: "state", Type: cty.String, Default: "left as it is", Doc: "`\"running\"` or `\"stopped\"`."},
		{Name: "enabled", Type: cty.Bool, Default: "left as it is", Doc: "Whether it starts at boot."},
		{
			Name: "masked", Type: cty.Bool, Default: "left as it is",
			Doc: "Whether the unit is masked, so that nothing can start it. Masking does not stop a running unit.",
		},
		port.EnsureAttr("stops and disables the unit. It is no mistake if there is no such unit."),
		{
			Name: "reload_on", Type: cty.List(cty.String), Sum: scrolls.AddsUp, Keys: true,
			Doc: "Paths like `/etc/nginx`, or keys. When a glyph changes one of them, or anything beneath such a path, golem reloads the unit, if it runs. " +
				"[Common servers](../effect.md) need no entry for their own settings.",
		},
		{
			Name: "restart_on", Type: cty.List(cty.String), Sum: scrolls.AddsUp, Keys: true,
			Doc: "As `reload_on`, but golem restarts the unit.",
		},
	},
	ReadsIfAbsent: []string{"unit", "user"},
	Identity:      identity,
	Check:         check,
	Canonical: func(a scrolls.Attrs) scrolls.Attrs {
		c := maps.Collect(maps.All(port.WithoutPresent(a)))
		delete(c, "reload_on") // triggers are not part of the desired state
		delete(c, "restart_on")
		c["unit"] = systemd.FullName(argumentsOf(a).unit)
		return c
	},
}

func identity(a scrolls.Attrs) []string {
	args := argumentsOf(a)
	if args.hasUser {
		return []string{systemd.FullName(args.unit), args.user}
	}
	return []string{systemd.FullName(args.unit)}
}

func triggersOf(g *scrolls.Glyph) []port.Trigger {
	var all []port.Trigger
	args := argumentsOf(g.Attrs)
	if len(args.reloadOn) > 0 {
		all = append(all, port.Trigger{Action: "reload", On: args.reloadOn})
	}
	if len(args.restartOn) > 0 {
		all = append(all, port.Trigger{Action: "restart", On: args.restartOn})
	}
	return all
}

var userName = pattern.Of(`^[A-Za-z_][A-Za-z0-9_.@$-]*$`)

// check validates a service's arguments without reading the host.
func check(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	problems := port.Problems(append(systemd.CheckName("unit", args.unit), port.CheckEnsure(a)...))
	if args.hasUser && !userName().MatchString(args.user) {
		problems.Addf("user", "Not a user's name", "%q is no login name. Leave user out for a unit of the system.", args.user)
	}
	if args.absent {
		return problems
	}
	state := args.state
	if args.hasState && state != "running" && state != "stopped" {
		problems.Addf("state", "Unknown state",
			"%q is not a state. Write \"running\" or \"stopped\", or leave it out: then golem neither starts nor stops the unit.", state)
	}
	for _, pattern := range args.reloadOn {
		problems = append(problems, triggers.Check("reload_on", pattern)...)
	}
	for _, pattern := range args.restartOn {
		problems = append(problems, triggers.Check("restart_on", pattern)...)
	}
	if args.masked != nil && *args.masked {
		const why = "A masked unit can be neither started nor enabled. Leave out one of the two."
		if state == "running" {
			problems.Add("masked", "Masked and running", why)
		}
		if args.enabled != nil && *args.enabled {
			problems.Add("masked", "Masked and enabled", why)
		}
	}
	return problems
}
