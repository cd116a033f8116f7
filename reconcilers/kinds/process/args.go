package process

import (
	"path"

	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// arguments holds the arguments of a process glyph.
type arguments struct {
	name, user, dir          string
	schedule, restart, state string
	command, restartOn       []string
	after, requires          []string
	env, limits              map[string]any
	bundle, settings         map[string]any // nil if unset, or not a map
	enabled                  bool           // true if unset
	isLine                   bool           // command is from a shell line

	// These fields distinguish an unset argument from an empty or invalid one.
	hasDir, hasSchedule, hasRestart, hasState, hasBundle, hasSettings bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	enabled := port.Bool(a, "enabled")
	args := arguments{
		name:      port.Str(a, "name"),
		user:      port.Str(a, "user"),
		command:   shell.Argv(a, "command"),
		restartOn: port.Strings(a, "restart_on"),
		after:     port.Strings(a, "after"),
		requires:  port.Strings(a, "requires"),
		env:       port.Object(a, "env"),
		limits:    port.Object(a, "limits"),
		bundle:    port.Object(a, "bundle"),
		settings:  port.Object(a, "settings"),
		enabled:   enabled == nil || *enabled,
	}
	args.dir, args.hasDir = a["dir"].(string)
	args.schedule, args.hasSchedule = a["schedule"].(string)
	args.restart, args.hasRestart = a["restart"].(string)
	args.state, args.hasState = a["state"].(string)
	_, args.isLine = a["command"].(string)
	_, args.hasBundle = a["bundle"]
	_, args.hasSettings = a["settings"]
	return args
}

// program returns the program that the process needs, as the scroll names it.
func (args arguments) program() string {
	if args.isLine {
		return shell.Program(args.command)
	}
	return args.command[0]
}

// runsBundledFile reports whether the program is a file of the bundle. That of a shell line never is.
func (args arguments) runsBundledFile() bool {
	return len(args.bundle) > 0 && !args.isLine && !path.IsAbs(args.command[0])
}
