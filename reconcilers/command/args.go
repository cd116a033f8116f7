package command

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

// arguments holds the arguments of a command glyph. Kind documents them.
type arguments struct {
	name                             string
	run, undo, found, unless, onlyIf []string
	creates                          string
	triggeredBy                      []string
	onChange                         string

	stdin, user, dir, timeout string
	env                       map[string]any
	retry, sensitive          bool

	// capturesAll, isLive and captureDirs are the three forms of `capture`: true, "live", and a list.
	capturesAll, isLive bool
	captureDirs, reach  []string
	units               bool

	// These fields distinguish an empty argument from an unset one.
	hasOnChange, hasStdin, hasUser, hasTimeout, hasReach bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	capture := a["capture"]
	args := arguments{
		name:        port.Str(a, "name"),
		run:         port.Strings(a, "run"),
		undo:        port.Strings(a, "undo"),
		found:       port.Strings(a, "found"),
		unless:      port.Strings(a, "unless"),
		onlyIf:      port.Strings(a, "onlyif"),
		creates:     port.Str(a, "creates"),
		triggeredBy: port.Strings(a, "triggered_by"),
		dir:         port.Str(a, "dir"),
		env:         port.Object(a, "env"),
		retry:       a["retry"] != false,
		sensitive:   a["sensitive"] == true,
		capturesAll: capture == true,
		isLive:      capture == captureLive,
		captureDirs: port.Strings(a, "capture"),
		reach:       port.Strings(a, "reach"),
		units:       a["units"] == true,
	}
	args.onChange, args.hasOnChange = a["on_change"].(string)
	args.stdin, args.hasStdin = a["stdin"].(string)
	args.user, args.hasUser = a["user"].(string)
	args.timeout, args.hasTimeout = a["timeout"].(string)
	_, args.hasReach = a["reach"]
	return args
}

// captures reports whether `capture` is enabled, in any of its forms.
func (args arguments) captures() bool {
	return args.capturesAll || args.isLive || len(args.captureDirs) > 0
}

// argv returns the command line in the attribute attr, or nil if attr does not name a command line.
func (args arguments) argv(attr string) []string {
	switch attr {
	case "run":
		return args.run
	case "undo":
		return args.undo
	case "found":
		return args.found
	case "unless":
		return args.unless
	case "onlyif":
		return args.onlyIf
	}
	return nil
}
