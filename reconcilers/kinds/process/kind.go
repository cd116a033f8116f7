package process

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// Sort is the journal's resource type for processes. A resource is identified by the process's name.
const Sort = port.ProcessSort

// Kind defines the "process" glyph: a program for which golem generates a systemd service.
var Kind = port.Kind{
	Sort: Sort, Keeps: pathsOf, Renders: renderUnits,
	Kind: scrolls.Kind{
		Name: "process", Version: 1, LabelAttr: "name",
		Doc: "A program that systemd runs: a unit that golem creates, with a timer if there is a `schedule`, and a bundle of " +
			"files in `/usr/local/lib/golem`. golem creates, changes and removes them together. Nothing with these names may " +
			"exist before, unless golem made it: after a lost journal, golem knows its units by their first line. When you " +
			"remove the glyph from the scroll, golem stops and disables the program and removes its unit, timer and bundle. " +
			"Files that the program wrote beside its bundle stay, and are there again when the glyph comes back.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The unit's name without `.service`. Defaults to the label."},
			shell.Attr(scrolls.Attr{
				Name: "command", Exposed: "the unit file", Required: true, LiteralList: true,
				Doc: "A [shell line](#a-shell-line), or a list of the program and its arguments, each taken literally. The program of a list is an " +
					"absolute path, a file of the bundle, or, without a bundle, a plain name.",
			}),
			{
				Name: "bundle", Type: cty.DynamicPseudoType, Exposed: bundleDir, Folder: true, TypeText: "map of file name to content, or a directory",
				Doc: "Files for the program: a map with their content, or a directory relative to the scroll's directory. golem puts " +
					"them into `/usr/local/lib/golem/NAME` and runs the program there.",
			},
			{Name: "env", Type: cty.Map(cty.String), Doc: "Environment variables. Sensitive ones are written to a file that only root can read."},
			{Name: "user", Type: cty.String, Exposed: "the unit file", Default: "root", Doc: "The user to run it as."},
			{Name: "dir", Type: cty.String, Exposed: "the unit file", Default: "the bundle's, or `/`", Doc: "The directory to run it in."},
			{
				Name: "after", Type: cty.List(cty.String), Exposed: "the unit file",
				Doc: "Units that start before it and stop after it, like `postgresql`. golem does not start them.",
			},
			{
				Name: "requires", Type: cty.List(cty.String), Exposed: "the unit file",
				Doc: "Units that it cannot run without. systemd starts them first, and stops or restarts it with them.",
			},
			{
				Name: "schedule", Type: cty.String, Exposed: "the unit file",
				Doc: "When to run it, like systemd's OnCalendar: `daily`, `Mon *-*-* 03:00`. golem creates a timer, which starts the " +
					"program each time. A new schedule waits for its next time, also in a rollback. A time that passes while the host is down " +
					"is made up at the boot.",
			},
			{
				Name: "restart", Type: cty.String, Default: "`on-failure`; `no` with a schedule",
				Doc: "When systemd restarts it: `no`, `always`, `on-success`, `on-failure`, `on-abnormal`, `on-watchdog` or `on-abort`.",
			},
			{
				Name: "limits", Exposed: "the unit file", TypeText: "object",
				Type: cty.ObjectWithOptionalAttrs(map[string]cty.Type{"memory": cty.String, "cpu": cty.String, "tasks": cty.Number}, []string{"memory", "cpu", "tasks"}),
				Doc:  "`memory` like `512M`, `cpu` like `50%` of one processor, `tasks` as the number of threads and processes.",
			},
			{
				Name: "settings", Type: cty.DynamicPseudoType, Exposed: "the unit file", TypeText: "map of setting to value or values",
				Doc: "Additional lines of the unit; see systemd.service(5), systemd.exec(5) and systemd.unit(5). " +
					"golem writes each into its section, `[Service]` or `[Unit]`.",
			},
			{Name: "enabled", Type: cty.Bool, Default: "`true`", Doc: "Whether the program, or its timer, starts at boot."},
			{Name: "state", Type: cty.String, Default: "`running`", Doc: "`running` or `stopped`. With a `schedule`, this is the state of the timer."},
			{
				Name: "restart_on", Type: cty.List(cty.String), Sum: scrolls.AddsUp, Keys: true,
				Doc: "Paths, or keys. When a glyph changes one of them, or anything beneath such a path, golem restarts the program, if it runs.",
			},
		},
		NoAdopt:   "golem creates the unit of a process, and never takes over an existing one. Declare an existing unit as a service, and its text as a file.",
		Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:     check,
		Canonical: canonical,
	},
	Triggers: func(g *scrolls.Glyph) []port.Trigger {
		if on := argumentsOf(g.Attrs).restartOn; len(on) > 0 {
			return []port.Trigger{{Action: "restart", On: on}}
		}
		return nil
	},
	Traits: traits,
}

var nameForm = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,199}$`)

var settingForm = pattern.Of(`^[A-Z][A-Za-z0-9]*$`)

var memorySize = pattern.Of(`^[0-9]+(\.[0-9]+)?[KMGT]?$|^[0-9]+(\.[0-9]+)?%$|^infinity$`)

var cpuShare = pattern.Of(`^[1-9][0-9]*%$`)

var restartWords = []string{"no", "always", "on-success", "on-failure", "on-abnormal", "on-watchdog", "on-abort"}

// check validates a process's arguments without reading the host.
func check(a scrolls.Attrs) []scrolls.Problem {
	var problems port.Problems
	args := argumentsOf(a)
	name := args.name
	if !nameForm().MatchString(name) || strings.HasSuffix(name, ".service") || strings.HasSuffix(name, ".timer") {
		problems.Addf("name", "Not a process's name",
			"%q must be letters, digits, \"_\", \"-\" and \".\", without \".service\": golem makes NAME.service of it.", name)
	}
	problems = slices.Concat(problems, checkBundle(args), checkCommand(args), checkPlace(args))
	for _, key := range slices.Sorted(maps.Keys(args.env)) {
		if !port.EnvName().MatchString(key) {
			problems.Addf("env", "Not a variable's name", "%q cannot be the name of an environment variable.", key)
		}
		if value, _ := args.env[key].(string); strings.ContainsRune(value, 0) {
			problems.Addf("env", "Variable holds a NUL byte", "%s holds one, and no environment can.", key)
		}
	}
	if args.hasRestart && !slices.Contains(restartWords, args.restart) {
		problems.Addf("restart", "Invalid value for restart", "%q is none of %s.", args.restart, strings.Join(restartWords, ", "))
	}
	if args.hasSchedule && strings.TrimSpace(args.schedule) == "" {
		problems.Addf("schedule", "Schedule is empty", "Write it as OnCalendar has it, like \"daily\" or \"Mon *-*-* 03:00\".")
	}
	if calendar := calendarOfCron(args.schedule); calendar != "" {
		problems.Addf("schedule", "Not a schedule", "systemd cannot read cron's form %q. Write schedule = %q.", args.schedule, calendar)
	}
	for _, arg := range []struct{ name, value string }{{"schedule", args.schedule}, {"user", args.user}, {"dir", args.dir}} {
		if why := systemd.Unwritable(arg.value); why != "" {
			problems.Addf(arg.name, "Text cannot be written to a systemd unit", "%q %s.", arg.value, why)
		}
	}
	if args.hasState && args.state != "running" && args.state != "stopped" {
		problems.Addf("state", "Unknown state", "%q is neither \"running\" nor \"stopped\".", args.state)
	}
	limits := args.limits
	if text, ok := limits["memory"].(string); ok && !memorySize().MatchString(text) {
		problems.Addf("limits", "Invalid memory limit", "%q is not an amount of memory, like \"512M\".", text)
	}
	if text, ok := limits["cpu"].(string); ok && !cpuShare().MatchString(text) {
		problems.Addf("limits", "Invalid CPU limit", "%q is not a share of one processor, like \"50%%\" or \"200%%\".", text)
	}
	if n, ok := limits["tasks"].(json.Number); ok {
		if count, err := n.Int64(); err != nil || count < 1 {
			problems.Addf("limits", "Invalid task limit", "%s is not a whole number above zero.", n)
		}
	}
	for _, pattern := range args.restartOn {
		problems = append(problems, triggers.Check("restart_on", pattern)...)
	}
	return append(problems, checkSettings(args)...)
}

// checkBundle validates the names and contents of the bundle's files.
func checkBundle(args arguments) []scrolls.Problem {
	if !args.hasBundle {
		return nil
	}
	one := func(summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "bundle", Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	files := args.bundle
	if len(files) == 0 {
		return one("Not a bundle", "Write a map of file names to contents, { \"run.sh\" = file(\"run.sh\") }, or the name of a directory.")
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		switch content := files[name].(type) {
		case string, map[string]any:
		default:
			return one("Not a bundle", "%q must have its content, a string; %v is given.", name, content)
		}
		isClean := name != "" && name != "." && path.Clean(name) == name
		isOutside := strings.HasPrefix(name, "/") || strings.HasPrefix(name, "../") || name == ".."
		hasControlCharacter := strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f })
		if !isClean || isOutside || hasControlCharacter {
			return one("Not a file's name", "%q must be a clean name inside the bundle, like \"run.sh\" or \"lib/common.sh\".", name)
		}
		for up := path.Dir(name); up != "."; up = path.Dir(up) {
			if files[up] != nil {
				return one("Not a file's name", "%q is a file, and %q lies in it.", up, name)
			}
		}
	}
	return nil
}

// checkCommand validates a process's command line.
func checkCommand(args arguments) []scrolls.Problem {
	one := func(summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "command", Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	command := args.command
	if len(command) == 0 || command[0] == "" {
		return []scrolls.Problem{shell.Empty("command")}
	}
	if strings.ContainsRune(strings.Join(command, ""), 0) {
		return one("Command holds a NUL byte", "No argument can hold one.")
	}
	program := args.program()
	switch {
	case path.IsAbs(program):
		if path.Clean(program) != program {
			return one("Path is not clean", "%q holds \"..\", \".\" or a double slash.", program)
		}
	case args.runsBundledFile():
		if args.bundle[path.Clean(program)] == nil {
			return one("Program is not in the bundle", "%q is no file of the bundle, and not an absolute path.", program)
		}
	case args.isLine && !port.ProgramName().MatchString(program):
		return one("Not a program", "%q in the #! line must be an absolute path, or a program's plain name.", program)
	case !port.ProgramName().MatchString(program):
		return one("Not a program", "%q must be an absolute path, or a program's plain name. Words of one command are written apart: [\"%s\"].",
			program, strings.Join(strings.Fields(program), "\", \""))
	}
	return nil
}

// checkSettings validates the settings that are copied into the unit.
func checkSettings(args arguments) []scrolls.Problem {
	if !args.hasSettings {
		return nil
	}
	one := func(summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "settings", Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	settings := args.settings
	if settings == nil {
		return one("Settings are not a map", "Write a map, like { PrivateTmp = \"yes\" }.")
	}
	own := map[string]string{
		"ExecStart": "command", "User": "user", "Restart": "restart", "Environment": "env", "MemoryMax": "limits", "CPUQuota": "limits", "TasksMax": "limits",
	}
	if args.hasDir || args.hasBundle {
		own["WorkingDirectory"] = "dir"
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if !settingForm().MatchString(name) {
			return one("Not a setting's name", "%q is not a setting of a unit, like \"PrivateTmp\".", name)
		}
		if own[name] != "" {
			return one("Setting is managed by golem", "%s is written by golem from the process's own arguments. Write %s instead.", name, own[name])
		}
		for _, value := range settingValues(settings[name]) {
			if value == "\x00" {
				return one("Not a setting's value", "%s must be a text of one line, or a list of them.", name)
			}
			if why := systemd.Unwritable(value); why != "" {
				return one("Not a setting's value", "The value %q of %s %s.", value, name, why)
			}
		}
	}
	return nil
}

// settingValues formats a setting's value or list of values. A value of an unsupported type becomes "\x00".
func settingValues(value any) []string {
	switch v := value.(type) {
	case string:
		return []string{v}
	case json.Number:
		return []string{string(v)}
	case bool:
		return []string{map[bool]string{true: "yes", false: "no"}[v]}
	case []any:
		var all []string
		for _, one := range v {
			all = append(all, settingValues(one)...)
		}
		return all
	}
	return []string{"\x00"}
}

// canonical returns the arguments that make up the content id. It drops defaults and replaces the bundle's files by
// their hashes, so that inline content and a directory with the same bytes are equal. So are a shell line and its list.
func canonical(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a, "restart_on") // triggers are not part of the desired state
	args := argumentsOf(a)
	if hasUnitOfItsList := args.isLine && slices.Equal(argv(args), args.command); hasUnitOfItsList {
		shell.Normalize(c, "command")
	}
	if len(args.bundle) > 0 {
		sums := map[string]any{}
		for name, node := range bundleFiles(&scrolls.Glyph{Attrs: a}) {
			sums[name] = map[string]any{"sha256": node.Hash, "mode": fmt.Sprintf("%04o", node.Mode)}
		}
		c["bundle"] = sums
	}
	for name, value := range map[string]any{"enabled": true, "state": "running"} {
		if c[name] == value {
			delete(c, name)
		}
	}
	return c
}
