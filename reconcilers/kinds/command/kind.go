package command

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

// Sort is the resource type of commands in the journal. Each resource is identified by the command's name.
const Sort = "command"

// Kind defines the scroll's `command` block: its arguments, their validation and their documentation.
var Kind = port.Kind{
	HarmsOfRename: harmsOfRename,
	Sort:          Sort, UsesServices: true,
	Kind: scrolls.Kind{
		Name: "command", Local: true, Renames: true, Version: 1, LabelAttr: "name",
		Doc: "A command that golem runs once, and again when `run`, `stdin`, `env`, `user` or `dir` changes, or a path or key in `triggered_by` " +
			"does. When you remove the glyph from the scroll, golem runs `undo`, or undoes the files that `capture` recorded. " +
			"With neither, the plan warns that the command cannot be undone.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The name by which golem remembers the command. Defaults to the label."},
			{
				Name: "global", Type: cty.Bool, Default: "`false`",
				Doc: "In a module: whether `name` alone is the key, without the module's path. The module's block can then be renamed freely. " +
					"Let `name` say what on the host the command is about.",
			},
			{
				Name: "description", Type: cty.String, DisplayOnly: true,
				Doc: "What the command does, like `\"migrate the database\"`. golem shows this in place of the command line and the guards, " +
					"but still shows a new or changed `run`. Changing it runs nothing.",
			},
			argvAttr("run", "A [shell line](#a-string-or-a-list), or a list of the program and its arguments, each taken literally. The program "+
				"of a list is an absolute path, or a name that golem looks up in root's usual directories.", true),
			argvAttr("undo", "The command that undoes it, written like `run`. Without `capture`, golem saves only the file in `creates` first.", false),
			{
				Name: "capture", Type: cty.DynamicPseudoType, TypeText: `bool, "live", or list of directories`, Default: "`false`",
				Doc: "Whether `run` works on a copy of the host. The host stays as it is until the command has succeeded; then golem " +
					"puts the files that it changed in place, and can undo exactly that. With a list, only changes in these directories count. " +
					"With `\"live\"`, it runs on the real host, and golem records what it changes.",
			},
			{
				Name: "units", Type: cty.Bool, Default: "`false`",
				Doc: "Whether golem does what a captured command asked of systemd, once its files are in place: start, stop, restart, reload. " +
					"golem then also applies its new files in `sysctl.d`, `tmpfiles.d` and `apparmor.d`. Otherwise the report only lists the units.",
			},
			{
				Name: "on_change", Type: cty.String, Default: "`\"replace\"`, unless that [could destroy the old result](#when-a-command-changes)",
				Doc: "What happens when `run`, `stdin`, `env`, `user` or `dir` changes. `\"replace\"` undoes the old version, then runs the new one. " +
					"`\"rerun\"` runs the new version on the host as it is. `\"keep\"` only records it, and runs it when a guard asks.",
			},
			{
				Name: "reach", Type: cty.List(cty.String),
				Doc: "Directories that a captured command uses as they are, like `[\"/run/postgresql\"]` for a database's socket. golem cannot undo what happens there.",
			},
			argvAttr("found", "A command that prints the original value, before `run` changes it, like `\"sysctl -n vm.swappiness\"`. It "+
				"runs once, before the first `run`. golem keeps the output in the journal and puts it in place of `%s` in "+
				"`undo`, as in `\"sysctl vm.swappiness=%s\"`.", false),
			{Name: "creates", Type: cty.String, Doc: "A path that the command creates. While it exists, only a [new version](#when-a-command-changes) or a trigger runs the command."},
			argvAttr("unless", "A command that exits with 0 if there is nothing to do.", false),
			argvAttr("onlyif", "A command that exits with 0 if there is something to do.", false),
			{
				Name: "triggered_by", Type: cty.List(cty.String), Sum: scrolls.AddsUp, Keys: true,
				Doc: "Paths, or keys. When a glyph changes one of them, the command runs again, after the leaf's other " +
					"glyphs. Only the guard `onlyif` applies then. If these files leave the scroll together with the command, `undo` " +
					"runs after they are gone, unless `undo` names one of them.",
			},
			{
				Name: "stdin", Type: cty.String,
				Doc: "The text that `run` reads on standard input. It may be sensitive: other users cannot see it, unlike an argument. " +
					"`undo`, `found` and the guards do not get it.",
			},
			{
				Name: "env", Type: cty.Map(cty.String),
				Doc: "Environment variables, in addition to golem's own. `run` also gets `GOLEM_NEEDED_BY` if later leaves of the run need this one.",
			},
			{Name: "user", Type: cty.String, Default: "the user who runs golem", Doc: "The user to run it as, by name or number, with that user's groups and home."},
			{Name: "dir", Type: cty.String, Default: "`/`", Doc: "The directory to run it in."},
			{
				Name: "timeout", Type: cty.String, Default: "the policy's; a minute for a guard and for `found`",
				Doc: "How long each of its commands may take. After that, golem kills it and everything that it started.",
			},
			{
				Name: "retry", Type: cty.Bool, Default: "only if golem can undo the attempt",
				Doc: "Whether golem retries a `run` that fails, as the leaf's policy says. A written `false` without an `undo` " +
					"marks a [migration](../reference/rollouts.md#migrations).",
			},
			{
				Name: checkpoint.Argument, Type: cty.List(cty.String), Default: "none",
				Doc: "The data that the command migrates: absolute paths, and databases of this host by their keys, like `\"database:shop\"`. " +
					"`!` before a path leaves that part out. golem copies the data before each run, for `golem rollback --data`. " +
					"`\"sqlite-in:DIRECTORY\"` stands for the SQLite files there, and `\"databases-in:FILE\"` for the declared databases that a `file` of " +
					"variables names. If those find nothing, golem refuses each run but the first. " +
					"While it copies a path, the leaf's services stop. Changing it runs nothing.",
			},
			{
				Name: "sensitive", Type: cty.Bool, Default: "`false`",
				Doc: "Whether its output is secret: never shown, and not written to the journal. The output of `found` is in the " +
					"journal anyway, because `undo` needs it.",
			},
		},
		NoAdopt:   "The host does not show what a command did. Write creates, unless or onlyif to say when it need not run; golem then only records it.",
		Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:     check,
		Normalize: normalize,
		Canonical: canonical,
	},
	UndoWords: func(g *scrolls.Glyph) []string { return argumentsOf(g.Attrs).undo },
	UndoesFirst: func(old, next *scrolls.Glyph) bool {
		needsUndoOnHost := hasUndo(old) || (captures(old) && isLive(next))
		return needsUndoOnHost && runID(old) != runID(next) && !skipsUndo(next)
	},
	// A new version with `capture` runs in its sandbox before its journal entry is written. It must not see the old
	// version's effects, so undo the old version first, under a separate journal entry.
	UndoesApart: func(_, next *scrolls.Glyph) bool { return captures(next) },
	Restores: func(w *port.World, resource string, old, next *scrolls.Glyph) bool {
		return len(stepsToUndo(w, resource, runID(old), next)) > 0
	},
	Triggers: func(g *scrolls.Glyph) []port.Trigger {
		if on := argumentsOf(g.Attrs).triggeredBy; len(on) > 0 {
			return []port.Trigger{{Action: "run", On: on}}
		}
		return nil
	},
	Traits: traits,
}

// argvAttr declares an attribute that holds a shell line, or a program and its arguments.
func argvAttr(name, doc string, required bool) scrolls.Attr {
	return shell.Attr(scrolls.Attr{Name: name, Required: required, Doc: doc, Exposed: scrolls.InArguments})
}

// check validates a command's arguments without looking at the host.
func check(a scrolls.Attrs) []scrolls.Problem {
	var problems []scrolls.Problem
	wrong := func(attr, summary, format string, args ...any) {
		problems = append(problems, scrolls.Problem{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)})
	}
	args := argumentsOf(a)
	if args.name == "" || len(args.name) > 200 {
		wrong("name", "Not a command's name", "A name has 1 to 200 characters.")
	}
	for _, attr := range commandAttrs {
		if _, written := a[attr]; written {
			problems = append(problems, checkArgv(attr, args.argv(attr))...)
		}
	}
	hasEmptyUndo := a["undo"] != nil && len(args.undo) == 0 // reported above
	if len(args.found) > 0 && !hasEmptyUndo {
		problems = append(problems, checkUseOfFound(args)...)
	}
	for _, attr := range []string{"creates", "dir"} {
		if p, ok := a[attr].(string); ok && !isCleanAbsolute(p) {
			wrong(attr, "Not an absolute path", "%q must be written from the root, without \"..\", \".\" or a double slash.", p)
		}
	}
	problems = slices.Concat(problems, port.CheckEnv(a), checkCapture(a, args), checkCheckpoint(a))
	if args.hasOnChange && !slices.Contains([]string{onChangeReplace, onChangeRerun, onChangeKeep}, args.onChange) {
		wrong("on_change", "Invalid value for on_change", "Write %q, which undoes the old version first, %q, which undoes nothing, or %q, which only records the new version.",
			onChangeReplace, onChangeRerun, onChangeKeep)
	}
	if args.hasUser && args.user == "" {
		wrong("user", "User is empty", "Write a user's name or number, or leave it out.")
	}
	for _, pattern := range args.triggeredBy {
		problems = append(problems, triggers.Check("triggered_by", pattern)...)
	}
	if args.hasTimeout {
		if d, err := time.ParseDuration(args.timeout); err != nil || d < time.Millisecond {
			wrong("timeout", "Not a length of time", `%q is not a length of time of 1ms or more, like "10s" or "24h".`, args.timeout)
		}
	}
	return problems
}

func isCleanAbsolute(p string) bool {
	return path.IsAbs(p) && path.Clean(p) == p && !strings.ContainsRune(p, 0)
}

// checkCapture validates the arguments `capture`, `reach` and `units`.
func checkCapture(a scrolls.Attrs, args arguments) []scrolls.Problem {
	one := func(attr, summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	value, written := a["capture"]
	_, isBool := value.(bool)
	list, isList := value.([]any)
	for _, dir := range list {
		_, isText := dir.(string)
		isList = isList && isText
	}
	listsDirs := isList && len(list) > 0
	isValid := isBool || args.isLive || listsDirs
	if written && !isValid {
		return one("capture", "Invalid value for capture", "Write capture = true, capture = \"live\", or a list of directories like [\"/usr/local\"].")
	}
	if args.hasReach && !args.captures() {
		return one("reach", "reach needs capture = true", "Only a command with capture = true is kept from the host's sockets.")
	}
	if args.hasReach && args.isLive {
		return one("reach", "reach needs capture = true", "A live command runs on the real host, and reaches all of it. Take `reach` out.")
	}
	if args.units && !args.captures() {
		return one("units", "units needs capture = true", "Only a command with capture = true is kept from systemd. Take `units` out, or add capture = true.")
	}
	for _, attr := range []string{"capture", "reach"} {
		for _, dir := range port.Strings(a, attr) {
			if !isCleanAbsolute(dir) || dir == "/" {
				return one(attr, "Not an absolute path", "%q must be a directory, written from the root, without \"..\", \".\" or a double slash.", dir)
			}
		}
	}
	return nil
}

// checkArgv validates a program and its arguments.
func checkArgv(attr string, argv []string) []scrolls.Problem {
	one := func(summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	if len(argv) == 0 || argv[0] == "" {
		return []scrolls.Problem{shell.Empty(attr)}
	}
	program := argv[0]
	switch {
	case strings.ContainsRune(strings.Join(argv, ""), 0):
		return one("Command holds a NUL byte", "No argument can hold one.")
	case path.IsAbs(program) && path.Clean(program) != program:
		return one("Path is not clean", "%q holds \"..\", \".\" or a double slash.", program)
	case !path.IsAbs(program) && strings.ContainsAny(program, "<>|&;$*~'\"`"):
		return one("Not a program", "%q is a shell line, and no shell reads a list. Write it as a string, without the brackets.", program)
	case !path.IsAbs(program) && !port.ProgramName().MatchString(program):
		return one("Not a program", "%q must be an absolute path, or a program's plain name. Write its words apart, as in [\"%s\"], or write a shell line without the brackets.",
			program, strings.Join(strings.Fields(program), "\", \""))
	}
	return nil
}

// runAttrs are the attributes that make up a run. If one of them changes, the command runs
// again.
var runAttrs = []string{"run", "stdin", "env", "user", "dir"}

// runID hashes a glyph's runAttrs. While the hash stays the same, the command need not run again.
func runID(g *scrolls.Glyph) string {
	of := map[string]any{}
	for _, attr := range runAttrs {
		if value, ok := g.Attrs[attr]; ok {
			of[attr] = value
		}
	}
	return port.HashText(string(host.Encode(of)))
}
