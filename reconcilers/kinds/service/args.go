package service

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

// arguments holds the arguments of a service glyph.
type arguments struct {
	unit, user, state   string
	hasUser, hasState   bool  // true also for an empty string
	enabled, masked     *bool // nil if unset
	absent              bool
	reloadOn, restartOn []string
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{
		unit:      port.Str(a, "unit"),
		enabled:   port.Bool(a, "enabled"),
		masked:    port.Bool(a, "masked"),
		absent:    port.Absent(a),
		reloadOn:  port.Strings(a, "reload_on"),
		restartOn: port.Strings(a, "restart_on"),
	}
	args.user, args.hasUser = a["user"].(string)
	args.state, args.hasState = a["state"].(string)
	return args
}

// accountArguments holds the arguments of a user glyph that affect the user's units.
type accountArguments struct {
	home                    string
	hasHome, system, linger bool
}

// accountArgumentsOf returns the zero value for a nil glyph.
func accountArgumentsOf(g *scrolls.Glyph) (args accountArguments) {
	if g != nil {
		args.home, args.hasHome = g.Attrs["home"].(string)
		args.system, args.linger = port.IsTrue(g, "system"), port.IsTrue(g, "linger")
	}
	return args
}

// fileArguments holds the arguments of a file glyph that are needed to validate a timer's file.
type fileArguments struct {
	path, content, sourceHash string
	hasContent                bool
}

func fileArgumentsOf(a scrolls.Attrs) fileArguments {
	args := fileArguments{path: port.Str(a, "path")}
	args.content, args.hasContent = a["content"].(string)
	args.sourceHash, _ = port.Object(a, "source")["sha256"].(string)
	return args
}
