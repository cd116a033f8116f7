package command

import (
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host/shell"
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
	// undoLine is the text of `undo` if that is a shell line which needs the output of `found`.
	undoLine string

	stdin, user, dir, timeout string
	env                       map[string]any
	sensitive                 bool
	// retry and neverRetries stand for a written `retry = true` and `retry = false`.
	retry, neverRetries bool

	// capturesAll, isLive and captureDirs are the three forms of `capture`: true, "live", and a list.
	capturesAll, isLive bool
	captureDirs, reach  []string
	units               bool

	// These fields distinguish an empty argument from an unset one.
	hasOnChange, hasStdin, hasUser, hasTimeout, hasReach bool
}

// commandAttrs are the arguments that hold a command.
var commandAttrs = []string{"run", "undo", "found", "unless", "onlyif"}

// normalize replaces each shell line with the list that runs it, so that the two forms are one glyph. An `undo` with a
// placeholder stays a string: golem fills in a line as one word, and a list as plain text.
func normalize(a scrolls.Attrs) {
	for _, attr := range commandAttrs {
		needsOriginal := attr == "undo" && a["found"] != nil && hasPlaceholder(port.Str(a, attr))
		if !needsOriginal {
			shell.Normalize(a, attr)
		}
	}
}

// canonical drops the arguments that run nothing when they change, and spells a shell line as its list.
func canonical(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a, "name", "global", "description", "timeout", "retry", "triggered_by", "sensitive", "on_change", checkpoint.Argument)
	if line, isLine := c["undo"].(string); isLine {
		c["undo"] = port.AnyList(shell.Words(line))
	}
	return c
}

func argumentsOf(a scrolls.Attrs) arguments {
	capture := a["capture"]
	args := arguments{
		name:         port.Str(a, "name"),
		run:          shell.Argv(a, "run"),
		undo:         shell.Argv(a, "undo"),
		found:        shell.Argv(a, "found"),
		unless:       shell.Argv(a, "unless"),
		onlyIf:       shell.Argv(a, "onlyif"),
		undoLine:     port.Str(a, "undo"),
		creates:      port.Str(a, "creates"),
		triggeredBy:  port.Strings(a, "triggered_by"),
		dir:          port.Str(a, "dir"),
		env:          port.Object(a, "env"),
		retry:        a["retry"] == true,
		neverRetries: a["retry"] == false,
		sensitive:    a["sensitive"] == true,
		capturesAll:  capture == true,
		isLive:       capture == captureLive,
		captureDirs:  port.Strings(a, "capture"),
		reach:        port.Strings(a, "reach"),
		units:        a["units"] == true,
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
