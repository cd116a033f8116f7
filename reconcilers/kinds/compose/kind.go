package compose

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

// Sort is the journal's resource type for compose projects. The resource name is the project's name.
const Sort = port.ComposeSort

// Kind defines the compose block of a scroll.
var Kind = port.Kind{
	Sort: Sort, Floats: true, Serves: true, UsesServices: true,
	Triggers: triggersOf, Succeeds: succeeds,
	Kind: scrolls.Kind{
		Name: "compose", Version: 1, LabelAttr: "name",
		Doc: "A docker compose project: its files, containers and images. The host's own compose does the work, version 2 or 1.29. " +
			"Declare docker and compose above it, or install them yourself.\n\n" +
			"The plan names each service that starts, is recreated, restarts, may restart or is removed, and no other service is touched. " +
			"A service changes with its configuration, its build context, or a mounted file that the run changes. " +
			"A service fails the leaf if it becomes unhealthy, or exits and is no finished job. " +
			"A rollback brings back the earlier images, without a registry. No undo deletes a volume, and only `golem rollback --data` rolls one back. " +
			"When you remove the glyph from the scroll, golem removes the containers, the networks and its own files. " +
			"Volumes, images and the files that containers wrote stay. A project that ran before golem keeps running, with its files.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The project's name. Defaults to the label."},
			{
				Name: "source", Type: cty.String, File: true, Directory: true, TypeText: "directory", Default: "none",
				Doc: "The directory with the compose file, relative to the scroll's directory. golem copies it to `dir`, as `archive` does.",
			},
			{Name: "content", Type: cty.String, Default: "none", Doc: "The text of the compose file, in place of `source`."},
			{Name: "dir", Type: cty.String, Default: "`/srv/NAME`", Exposed: scrolls.InArguments, Doc: "The project's directory on the host."},
			{
				Name: "env", Type: cty.Map(cty.String), Secret: true, Default: "none",
				Doc: "Values for `${NAME}` in the compose file. golem adds them to `.env`, which only root can read, and never shows them.",
			},
			{
				Name: "files", Type: cty.List(cty.String), Default: "`compose.yaml` or `docker-compose.yml`, and its override file",
				Exposed: scrolls.InArguments, Doc: "The compose files, relative to `dir`.",
			},
			{
				Name: "profiles", Type: cty.List(cty.String), Default: "`COMPOSE_PROFILES` in `.env`",
				Exposed: scrolls.InArguments, Doc: "The profiles whose services run.",
			},
			{
				Name: "log_size", Type: cty.String, Default: "docker's setting",
				Doc: "A service without its own `logging` keeps three log files of this size, like `\"10m\"`.",
			},
			{
				Name: "restart_on", Type: cty.List(cty.String), Keys: true, Default: "nothing",
				Doc: "Paths, or keys. A change of one restarts the services that mount it, or all if none does.",
			},
			{
				Name: checkpoint.Argument, Type: cty.List(cty.String), Default: "[the databases that golem finds](../reference/checkpoints.md#the-data-that-golem-finds)",
				Doc: "The data that an update may migrate: volumes, like `\"db\"`, and paths, like `\"./data\"`. `!` before an entry leaves that part out. " +
					"Before a service gets another image, golem stops the project and copies the data, for `golem rollback --data`. " +
					"`[]` copies nothing. Changing it restarts nothing.",
			},
			{
				Name: movedArgument, Type: cty.Map(cty.String), Default: "none",
				Doc: "The new name of each renamed service, like `{ db = \"database\" }`. The service then keeps its anonymous volumes. " +
					"With `\"\"` as the new name, it leaves them behind. You can delete the line once every host has the new name.",
			},
			{
				Name: stopArgument, Type: cty.Bool, Default: "only databases",
				Doc: "Whether all containers stop while the module `restic` copies their data, or none. By default, a backup stops each " +
					"database server whose files it saves, and the services that depend on it.",
			},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:     check,
		Canonical: canonical,
	},
	Traits: traits,
}

// arguments are the arguments of a compose glyph.
type arguments struct {
	name, dir, content, logSize string
	hasSource, isDirectory      bool
	hasContent, stopForBackup   bool
	env, moved                  map[string]any
	files, profiles, restartOn  []string
	checkpoint                  checkpoint.List
}

func argumentsOf(a scrolls.Attrs) arguments {
	name, source := port.Str(a, "name"), port.Object(a, "source")
	content, hasContent := a["content"].(string)
	dir := cmp.Or(port.Str(a, "dir"), "/srv/"+name)
	return arguments{
		name:          name,
		dir:           dir,
		checkpoint:    checkpoint.ListOf(a, dir),
		content:       content,
		hasContent:    hasContent,
		hasSource:     source != nil,
		isDirectory:   source["directory"] == true,
		logSize:       port.Str(a, "log_size"),
		stopForBackup: a[stopArgument] == true,
		env:           port.Object(a, "env"),
		moved:         port.Object(a, movedArgument),
		files:         port.Strings(a, "files"),
		profiles:      port.Strings(a, "profiles"),
		restartOn:     port.Strings(a, "restart_on"),
	}
}

var (
	projectName = pattern.Of(`^[a-z0-9][a-z0-9_-]{0,99}$`)
	profileName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)
	sizeForm    = pattern.Of(`^[1-9][0-9]*[kmg]$`)
	// unportableValue matches values that versions of compose read differently from .env, however they are quoted.
	unportableValue = pattern.Of(`(?s)[$][{]|\\$|[$].*['\\]|['\\].*[$]|\x00`)
)

func check(a scrolls.Attrs) []scrolls.Problem {
	var problems port.Problems
	args := argumentsOf(a)
	if !projectName().MatchString(args.name) {
		problems.Add("name", "Not a project's name", "A project's name has lower-case letters, digits, _ and -, and starts with a letter or digit.")
		return problems
	}
	switch {
	case args.hasSource == args.hasContent:
		problems.Add("", "Needs source or content", "Write either source, the project's directory, or content, the text of its compose file.")
	case args.hasSource && !args.isDirectory:
		problems.Add("source", "Not a directory", "source is the project's directory. For a single file, write content = file(\"compose.yaml\").")
	case args.hasContent && !strings.Contains(args.content, ":"):
		problems.Add("content", "Not a compose file", "content is the text of the file, not its name. Write file(\"compose.yaml\").")
	}
	problems = append(problems, host.CheckPath("dir", args.dir)...)
	if strings.ContainsAny(args.dir, ":,$\n") {
		problems.Add("dir", "Path cannot be used", "Compose cannot use a directory with a colon, a comma, a $ or a line break in its path.")
	}
	for _, name := range args.files {
		if !filepath.IsLocal(name) || strings.ContainsAny(name, ":,$\n") {
			problems.Addf("files", "Invalid path for a compose file", "%q must be a plain path inside the project, like \"compose.prod.yaml\".", name)
		}
	}
	for _, name := range args.profiles {
		if !profileName().MatchString(name) {
			problems.Addf("profiles", "Not a profile's name", "%q must have only letters, digits, _, . and -.", name)
		}
	}
	if args.logSize != "" && !sizeForm().MatchString(args.logSize) {
		problems.Add("log_size", "Not a size", "Write a size with k, m or g, like \"10m\".")
	}
	for _, key := range args.restartOn {
		problems = append(problems, triggers.Check("restart_on", key)...)
	}
	return slices.Concat(problems, checkEnv(args.env), checkpoint.Check(a, args.dir))
}

// checkEnv validates the names and values in `env`. It attaches errors to the whole block, because the details of an
// error on a sensitive argument would be hidden.
func checkEnv(env map[string]any) (problems port.Problems) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !port.EnvName().MatchString(name) {
			problems.Add("", "Not a variable's name", "A name in env has letters, digits and _, and starts with no digit.")
		} else if unportableValue().MatchString(port.Str(env, name)) {
			problems.Addf("", "Value cannot be passed to compose", "The value of %s cannot have ${, a backslash at its end, "+
				"or a $ together with a single quote or a backslash: versions of compose read those differently.", name)
		}
	}
	return problems
}

// canonical normalizes the arguments for comparison. It fills in defaults, replaces `source` with a checksum of its
// content, and drops restart_on, checkpoint and moved_services.
func canonical(a scrolls.Attrs) scrolls.Attrs {
	c, args := port.Without(a, "restart_on", checkpoint.Argument, movedArgument), argumentsOf(a)
	c["dir"], c[stopArgument] = args.dir, args.stopForBackup
	if ForbidsStop(a) { // the journal must record that choice, for the backup
		c[stopArgument] = "never"
	}
	if args.hasSource {
		c["source"] = fetch.Checksum(a)
	}
	return c
}
