package compose

import (
	"cmp"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// defaultNames are the files that compose looks for, in the order of version 2.
var defaultNames = []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}

const (
	contentName = "docker-compose.yml" // every version of compose finds this name
	logsName    = "golem-logs.yml"     // extra compose file that sets log_size, if the override file cannot be used
	envName     = ".env"
	privateMode = 0o600
)

// A layout is the set of files that golem wants for a project.
type layout struct {
	invocation                      // the compose options; limitLogs adds logsFile later
	nodes      map[string]host.Node // by real path
	names      []string             // the compose files as the user names them
	logsFile   string               // the generated compose file that limits log sizes; "" for none
	env        string               // the text of .env
	profiles   []string
	undeclared map[string]string    // see project.Undeclared
	copies     map[string]host.Node // see project.Copies
}

// planLayout computes the files in the project's directory, and plans their changes.
func (t *turn) planLayout() (l layout, err error) {
	l.Dir, l.nodes = t.args.dir, map[string]host.Node{}
	if t.args.hasSource {
		if l.nodes, err = t.sourceNodes(); err != nil {
			return l, &port.AttrError{Attr: "source", Summary: "Source cannot be used", Err: err}
		}
	} else if err := t.addContent(l.nodes); err != nil {
		return l, err
	}
	if err := cmp.Or(t.filePlanner.followHostsEnv(l.nodes), t.rollBackUndeclared(l.nodes)); err != nil {
		return l, err
	}
	loaded, err := t.selectFiles(&l)
	if err != nil {
		return l, err
	}
	isProjects := func(p string) bool { return l.nodes[p].Type != "" }
	if l.undeclared, err = t.inputs.hashUndeclared(loaded, isProjects); err != nil {
		return l, err
	}
	if l.copies, err = t.inputs.copyUndeclared(l.invocation, loaded, isProjects); err != nil {
		return l, err
	}
	env := l.env + "\n" + envLines(t.args.env)
	if added := envLines(t.args.env) + envLines(t.commandLineDefaults(&l, l.names, env)); added != "" {
		l.env = withAddedLines(l.env, added)
		envFile := path.Join(t.dir, envName)
		if l.nodes[envFile], err = t.privateNode(envFile, l.env, slices.Contains(t.glyph.Secret, "env")); err != nil {
			return l, err
		}
	}
	l.profiles = envList(l.env, "COMPOSE_PROFILES", ',')
	return l, t.filePlanner.planFiles(l.nodes)
}

// selectFiles chooses the compose files, reads .env without golem's lines, and returns all files that compose loads. On a
// rebuilt host, it fetches the missing ones from the snapshot, and each of those may name more.
func (t *turn) selectFiles(l *layout) (loaded loadedFiles, err error) {
	for hasFetched := true; hasFetched; {
		if err := t.filePlanner.planFiles(l.nodes); err != nil { // so that the reads below see the files without golem's earlier additions
			return loaded, err
		}
		base, err := t.futureText(path.Join(t.dir, envName))
		if err != nil {
			return loaded, err
		}
		env := string(base) + "\n" + envLines(t.args.env)
		if l.names, err = t.composeFileNames(l.nodes, env); err != nil {
			return loaded, err
		}
		l.env, l.ComposeFiles = string(base), nil
		for _, name := range l.names {
			l.ComposeFiles = append(l.ComposeFiles, absolute(l.Dir, name))
		}
		if loaded, err = t.findLoadedFiles(l.invocation, env); err != nil {
			return loaded, err
		}
		if !t.Restores {
			break
		}
		wanted := slices.Concat(loaded.env, loaded.compose, t.realPaths(l.withOverrides().ComposeFiles))
		if hasFetched, err = t.fetchUndeclared(wanted, l.nodes); err != nil {
			return loaded, err
		}
	}
	return loaded, t.hideSecretFiles(loaded)
}

// addContent adds the file for `content`. It takes the place of the project's present compose file, if there is one.
func (t *turn) addContent(nodes map[string]host.Node) (err error) {
	var inUse []string
	for _, file := range t.From.ComposeFiles {
		if path.Dir(file) == t.args.dir {
			inUse = append(inUse, path.Base(file))
		}
	}
	file := path.Join(t.dir, slices.Concat(t.args.files, inUse, []string{contentName})[0])
	nodes[file] = textNode(t.args.content, host.Any)
	if slices.Contains(t.glyph.Secret, "content") {
		nodes[file], err = t.privateNode(file, t.args.content, true)
	}
	return err
}

// composeFileNames returns the project's compose files: those in `files` or COMPOSE_FILE, or else the declared main file
// and its override file.
func (t *turn) composeFileNames(declared map[string]host.Node, env string) ([]string, error) {
	if len(t.args.files) > 0 {
		return t.args.files, nil
	}
	candidates := defaultNames
	if t.args.hasContent {
		candidates = []string{path.Base(slices.Collect(maps.Keys(declared))[0])}
	}
	if names := envList(env, "COMPOSE_FILE", ':'); len(names) > 0 && (t.args.hasSource || slices.Contains(names, candidates[0])) {
		return names, nil
	}
	for _, name := range candidates {
		if _, isDeclared := declared[path.Join(t.dir, name)]; isDeclared {
			return append([]string{name}, t.existing(overrideNames(name))...), nil
		}
	}
	return nil, &port.AttrError{Attr: "source", Summary: "No compose file", Err: phrases.WithHint(
		"the directory has no compose.yaml or docker-compose.yml", "name the project's compose files in `files`")}
}

// commandLineDefaults returns variables for .env, like COMPOSE_FILE, so that running `docker compose` by hand selects the
// same project as golem. It omits unneeded variables, because `env_file: .env` would pass them to a container. It also
// sets l.logsFile.
func (t *turn) commandLineDefaults(l *layout, names []string, env string) map[string]any {
	discovered := t.existing(defaultNames)
	if len(discovered) == 1 {
		discovered = append(discovered, t.existing(overrideNames(discovered[0]))...)
	}
	configured := envList(env, "COMPOSE_FILE", ':')
	isDiscovered := len(configured) == 0 && slices.Equal(discovered, names)
	switch {
	case t.args.logSize == "":
	case isDiscovered && len(names) == 1:
		l.logsFile = overrideNames(names[0])[0]
	default:
		l.logsFile, names, isDiscovered = logsName, append(slices.Clip(names), logsName), false
	}
	settings := map[string]any{}
	if !isDiscovered && !slices.Equal(configured, names) {
		settings["COMPOSE_FILE"] = strings.Join(names, ":")
	}
	if cmp.Or(envValue(env, "COMPOSE_PROJECT_NAME"), t.outline(l.invocation).Name, path.Base(l.Dir)) != t.name {
		settings["COMPOSE_PROJECT_NAME"] = t.name
	}
	if len(t.args.profiles) > 0 {
		settings["COMPOSE_PROFILES"] = strings.Join(t.args.profiles, ",")
	}
	return settings
}

// An outline holds the project name, service names and profiles from the compose files. golem parses them itself, for
// cases where it cannot run compose yet.
type outline struct {
	Name     string
	Services map[string]struct {
		Profiles []string
		Image    string
	}
}

func (v *view) outline(in invocation) (o outline) {
	for _, file := range v.realPaths(in.ComposeFiles) {
		text, err := v.futureText(file)
		if err != nil || yaml.Unmarshal(text, &o) != nil {
			break // compose reports the fault
		}
	}
	return o
}

func overrideNames(main string) []string {
	stem := strings.TrimSuffix(main, path.Ext(main))
	return []string{stem + ".override.yml", stem + ".override.yaml"}
}

// existing returns the names that the project's directory has after the planned changes.
func (v *view) existing(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		n, err := v.futureNode(path.Join(v.dir, name))
		return err == nil && n.Type == host.Absent
	})
}

// limitLogs applies the log_size argument to services that have no logging section. It adds a compose file with those
// settings to l, and returns a copy of m that includes them.
func (t *turn) limitLogs(l *layout, m *model) (*model, error) {
	if l.logsFile == "" {
		return m, nil
	}
	logging := definition{"driver": "json-file", "options": definition{"max-size": t.args.logSize, "max-file": "3"}}
	limited, override := *m, model{Services: map[string]definition{}}
	limited.Services = maps.Clone(m.Services)
	for name, d := range m.Services {
		if d["logging"] == nil {
			limited.Services[name] = maps.Clone(d)
			limited.Services[name]["logging"], override.Services[name] = logging, definition{"logging": logging}
		}
	}
	text, err := yaml.Marshal(override)
	l.nodes[path.Join(t.dir, l.logsFile)] = textNode("# Managed by golem, for log_size.\n"+string(text), host.DefaultFileMode)
	l.ComposeFiles = append(l.ComposeFiles, path.Join(l.Dir, l.logsFile))
	return &limited, err
}

// addMountPoints adds the missing directories that services mount from the project's directory. Docker would create
// them otherwise, and no undo would remove them.
func (t *turn) addMountPoints(l layout, m *model) error {
	for name := range t.To.Services {
		for _, mounted := range m.mountsOf(name) {
			for p := t.realPaths([]string{mounted.Source})[0]; host.Beneath(p, t.dir) && len(t.w.Claims(p)) == 0; p = path.Dir(p) {
				n, err := t.futureNode(p)
				if err != nil {
					return err
				}
				if n.Type == host.Absent {
					l.nodes[p] = newNode(host.Dir, host.DefaultDirMode)
				}
			}
		}
	}
	return nil
}

func newNode(nodeType host.Type, mode int) host.Node {
	return host.Node{Type: nodeType, Mode: mode, UID: host.Any, GID: host.Any, Flags: host.Any}
}

func textNode(text string, mode int) host.Node {
	return host.WithContent(newNode(host.File, mode), []byte(text))
}

// privateNode returns a file that only root can read. If it has no secret, an owner who may use docker keeps it, and
// with it the use of compose's own commands.
func (t *turn) privateNode(p, text string, hasSecret bool) (host.Node, error) {
	n := textNode(text, privateMode)
	now, err := t.look(p)
	if err != nil || now.Type != host.File || now.UID == os.Geteuid() {
		return n, err
	}
	mayUse, err := t.inputs.writers.mayUseDocker(now.UID)
	if hasSecret || !mayUse {
		n.UID, n.GID = os.Geteuid(), os.Getegid()
	}
	return n, err
}
