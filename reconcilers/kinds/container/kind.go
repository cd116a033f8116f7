package container

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Kind is the kind "container".
var Kind = port.Kind{
	Sort: Sort, Floats: true, UsesServices: true, Keeps: keeps,
	Kind: scrolls.Kind{
		Name: "container", Version: 1, LabelAttr: "name",
		Doc: "A podman or docker container. golem compares only what you write. Containers cannot be changed, so for everything " +
			"except `state` golem creates a new one in place of the old one. The old one's writable layer is lost. " +
			"Its anonymous volumes go to the new one, also in a rollback, unless `mounts` has something else at their paths. " +
			"Named volumes and directories of the host always stay. golem watches the new container for the policy's `stays_up`: " +
			"three seconds by default, and at least one. If it exits meanwhile, the glyph fails with its last lines, and the old container " +
			"runs again. The leaf's checks come after that watch. golem does not wait for the image's own health check, so write a `check`.\n\n" +
			"Each revision records the image's ID. A failed leaf and a rollback bring that image back without a registry: golem holds " +
			"the last three images that it replaced, as `localhost/golem-held:container.NAME.ID`, while the container is declared. " +
			"If the image is gone, the plan says so, and the container gets its tag's image. So does a container that is replaced " +
			"for another reason.\n\n" +
			"`golem apply --pull` downloads the tag's newest image, and plans a new container from it. The tag moves only if you " +
			"approve, and stays moved after `destroy`; an unused download stays until `image prune`. " +
			"It skips archives, digests, local builds, and an adopted container that still matches.\n\n" +
			"`golem status` and `golem check` fail for a container that [keeps restarting](../reference/check-rules.md#containers). " +
			"The engine's package may be declared above the container, in the same scroll. A run that uninstalls the engine " +
			"leaves its images.\n\n" +
			"If podman is killed while it stops a container, golem stops that again before it starts or removes it. Podman 3.0 " +
			"can only remove such a container. golem then creates its own anew if the run was about to remove it, and fails otherwise. " +
			"If podman is killed while it removes one of golem's, the undo removes the rest and creates it anew.\n\n" +
			"golem refuses a container of that name that it did not create, unless `adopt` or an adopt block allows golem to take " +
			"it over. An adopted container stays as long as it matches. When a change needs a new one, the old one is stopped and " +
			"renamed `NAME.found`. It no longer starts with the host. Podman before 5.1 cannot change that, so golem then refuses " +
			"to replace a container that podman starts with the host.\n\n" +
			"Containers that golem created have the labels `golem.key`, `golem.cid` (of everything except `state`), `golem.make` " +
			"and `golem.image`. When you remove the glyph from the scroll, golem's container is removed, " +
			"and so is the image that golem pulled for it, unless something else uses that. An anonymous volume stays if it holds data, " +
			"and the plan names it. An adopted container that " +
			"golem replaced comes back.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The container's name. Defaults to the label."},
			{
				Name: "image", Type: cty.String, Exposed: scrolls.InArguments,
				Doc: "A name or an ID. golem pulls it only if the host does not have it. Or an archive: `oci-archive:/FILE` or " +
					"`docker-archive:/FILE`. If another image has the name that the archive gives, that one is called `NAME.found` until " +
					"golem removes the archive's image. If a tag now means another image, that is no drift. Required, except for an adopted " +
					"container.",
			},
			{
				Name: "command", Type: cty.List(cty.String), Exposed: scrolls.InArguments, Hint: `Write each word on its own: ["serve", "--all"].`,
				Doc: "The arguments for the image's entrypoint, or the command if it has none.",
			},
			{
				Name: "env", Type: cty.Map(cty.String),
				Doc: "Environment variables. Sensitive ones appear on no command line and in no output. Podman 4.8 and later stores them in its " +
					"`db.sql`, so golem gives that file mode 0600, which no undo changes back.",
			},
			{
				Name: "mounts", Exposed: scrolls.InArguments, TypeText: "list of { source or volume, target, read_only }",
				Type: cty.List(cty.ObjectWithOptionalAttrs(
					map[string]cty.Type{"source": cty.String, "volume": cty.String, "target": cty.String, "read_only": cty.Bool},
					[]string{"source", "volume", "read_only"})),
				Doc: "Paths of the host (`source`), which must exist, and named volumes (`volume`), which the engine creates. Neither is ever removed.",
			},
			{
				Name: "ports", Type: cty.List(cty.String), Exposed: scrolls.InArguments,
				Doc: "Ports of the host that lead into the container, like `\"127.0.0.1:8080:80/tcp\"` or `\"8080:80\"`. golem refuses a " +
					"port that is in use, unless this apply may free it first.",
			},
			{
				Name: "networks", Type: cty.List(cty.String), Exposed: scrolls.InArguments, Default: "the engine's default network",
				Doc: "The networks to connect to. `[\"host\"]` is the host's own network, `[\"none\"]` is none.",
			},
			{
				Name: "restart", Type: cty.String, Default: "`no`",
				Doc: "When the engine restarts it: `no`, `on-failure`, `on-failure:N`, `always` or `unless-stopped`. At boot, podman " +
					"starts containers with `always`, from 5.8 also those with `unless-stopped` that nobody stopped, and only if " +
					"`podman-restart.service` is enabled. Podman 3.0 has no such unit.",
			},
			{Name: "labels", Type: cty.Map(cty.String), Exposed: scrolls.InArguments, Doc: "Additional labels."},
			{Name: "state", Type: cty.String, Default: "`running`; an adopted container stays as it is", Doc: "`running` or `stopped`."},
			{Name: "engine", Type: cty.String, Default: "`podman`", Doc: "`podman` (3.0 or later) or `docker` (20.10 or later)."},
			{Name: "adopt", Type: cty.Bool, Default: "`false`", Doc: "Whether golem may take over an existing container of that name."},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{port.Str(a, "name")} },
		Check:     check,
		Canonical: canonical,
	},
	Traits: traits,
}

// containerArguments are the arguments of a container glyph. An unset argument has its zero value.
type containerArguments struct {
	name, image, restart, state, engine string
	command, ports, networks            []string
	env, labels                         map[string]any
	mounts                              []mount
	adopt                               bool

	// These distinguish an unset argument from an empty one.
	hasImage, hasCommand, hasRestart, hasState, hasEngine bool
}

func containerArgumentsOf(a scrolls.Attrs) containerArguments {
	args := containerArguments{
		name:     port.Str(a, "name"),
		command:  port.Strings(a, "command"),
		ports:    port.Strings(a, "ports"),
		networks: port.Strings(a, "networks"),
		env:      port.Object(a, "env"),
		labels:   port.Object(a, "labels"),
		mounts:   mountsOf(a),
	}
	args.adopt, _ = a["adopt"].(bool)
	args.image, args.hasImage = a["image"].(string)
	args.restart, args.hasRestart = a["restart"].(string)
	args.state, args.hasState = a["state"].(string)
	args.engine, args.hasEngine = a["engine"].(string)
	_, args.hasCommand = a["command"]
	return args
}

var (
	nameForm    = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,199}$`)
	imageForm   = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9._/:@-]*$`)
	imageIDForm = pattern.Of(`^(sha256:)?[0-9a-f]{64}$`)
	restartForm = pattern.Of(`^(no|always|unless-stopped|on-failure(:[1-9][0-9]*)?)$`)

	// networkModes are the values of "networks" that select a network mode instead of naming a network.
	networkModes = []string{"host", "none"}
)

// keeps returns a container's image and bind-mounted paths, which golem must not clean up while the container is declared.
func keeps(g *scrolls.Glyph) []string {
	var all []string
	args := containerArgumentsOf(g.Attrs)
	if args.image != "" {
		all = append(all, host.RecordKey(imageSort, engineName(g)+":"+args.image))
	}
	for _, m := range args.mounts {
		if m.source != "" {
			all = append(all, m.source)
		}
	}
	return all
}

// check validates a container's arguments, without a host.
func check(a scrolls.Attrs) []scrolls.Problem {
	var p problems
	args := containerArgumentsOf(a)
	if args.hasEngine {
		p.checkEngine(args.engine)
	}
	switch name := args.name; {
	case !nameForm().MatchString(name):
		p.add("name", "Not a container's name", "%q must be letters, digits, \"_\", \".\" and \"-\".", name)
	case len(name) == 1 && args.engine == "docker":
		p.add("name", "Name is too short", "docker needs a name of at least two characters.")
	}
	image := args.image
	switch scheme, file, archive := archiveOf(image); {
	case !args.hasImage && !args.adopt:
		p.add("", "Missing argument", "A container needs the argument \"image\", unless it is one that is there already and that golem may adopt.")
	case archive && (!path.IsAbs(file) || path.Clean(file) != file):
		p.add("image", "Not an archive", "%q must name its file by an absolute path: \"%s:/srv/image.tar\".", image, scheme)
	case args.hasImage && !archive && !imageForm().MatchString(image):
		p.add("image", "Not an image", "%q is neither the name of an image, like \"docker.io/library/nginx:1.27\", nor \"oci-archive:/FILE\".", image)
	}
	for _, word := range args.command {
		if strings.ContainsRune(word, 0) {
			p.add("command", "Command holds a NUL byte", "No argument can hold one.")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(args.env)) {
		value, _ := args.env[key].(string)
		if !port.EnvName().MatchString(key) || strings.ContainsRune(value, 0) {
			p.add("env", "Invalid environment variable", "%q cannot be the name of an environment variable, or its value holds a NUL byte.", key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(args.labels)) {
		if key == "" || strings.HasPrefix(key, labelPrefix) || strings.ContainsAny(key, "= \n") {
			p.add("labels", "Not a label", "%q cannot be a label here: no blanks, no \"=\", and nothing that begins with %q, which is golem's.", key, labelPrefix)
		}
	}
	if text := args.restart; args.hasRestart && !restartForm().MatchString(text) {
		p.add("restart", "Invalid value for restart", "%q is none of no, on-failure, on-failure:N, always, unless-stopped.", text)
	}
	if text := args.state; args.hasState && text != "running" && text != "stopped" {
		p.add("state", "Unknown state", "%q is neither \"running\" nor \"stopped\".", text)
	}
	if args.state == "stopped" && args.restart == "always" {
		p.add("restart", "Stopped container is set to always restart", "With \"always\" the engine starts it when the host boots. Leave out one of the two.")
	}
	p.checkMounts(args)
	p.checkPorts(args)
	p.checkNetworks(args)
	return p
}

// problems collects a glyph's validation errors.
type problems []scrolls.Problem

func (p *problems) add(attr, summary, format string, args ...any) {
	*p = append(*p, scrolls.Problem{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)})
}

func (p *problems) checkEngine(text string) {
	if !slices.Contains(Engines, text) {
		p.add("engine", "Unknown engine", "%q is neither \"podman\" nor \"docker\".", text)
	}
}

func (p *problems) checkMounts(args containerArguments) {
	seen := map[string]bool{}
	for _, m := range args.mounts {
		switch {
		case (m.source == "") == (m.volume == ""):
			p.add("mounts", "Not a mount", "What is mounted on %q must be either a source, a path of the host, or a volume.", m.target)
		case m.source != "" && !canMount(m.source):
			p.add("mounts", "Not a path", "%q must be an absolute path of the host, clean and without commas.", m.source)
		case m.volume != "" && !nameForm().MatchString(m.volume):
			p.add("mounts", "Not a volume's name", "%q must be letters, digits, \"_\", \".\" and \"-\".", m.volume)
		case !canMount(m.target) || m.target == "/":
			p.add("mounts", "Not a path", "%q must be an absolute path in the container, clean, without commas, and not \"/\".", m.target)
		case seen[m.target]:
			p.add("mounts", "Two mounts on one path", "%q is the target of two mounts.", m.target)
		}
		seen[m.target] = true
	}
}

func (p *problems) checkPorts(args containerArguments) {
	var seen []portMapping
	for _, text := range args.ports {
		m, ok := parsePort(text)
		if !ok {
			p.add("ports", "Not a port", "%q is not like \"8080:80\" or \"127.0.0.1:8080:80/tcp\": the host's address and port, then the container's.", text)
			continue
		}
		for _, other := range seen {
			if m != other && m.overlaps(other) {
				p.add("ports", "Port given twice", "Port %s of the host leads to %d and to %d in the container. Leave out one of the two.", m, other.in, m.in)
			}
		}
		seen = append(seen, m)
	}
}

func (p *problems) checkNetworks(args containerArguments) {
	for _, n := range args.networks {
		switch {
		case !nameForm().MatchString(n):
			p.add("networks", "Not a network's name", "%q must be letters, digits, \"_\", \".\" and \"-\".", n)
		case slices.Contains(networkModes, n) && len(args.networks) > 1:
			p.add("networks", "Network cannot be combined with others", "%q cannot stand beside others.", n)
		case slices.Contains(networkModes, n) && len(args.ports) > 0:
			p.add("ports", "Ports cannot be published with this network", "With the network %q no port of the host leads into the container.", n)
		}
	}
}

// canonical normalizes a container's arguments for hashing: it drops defaults, empty collections and "adopt".
func canonical(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a, "adopt")
	adopt := containerArgumentsOf(a).adopt
	maps.DeleteFunc(c, func(name string, value any) bool {
		switch v := value.(type) {
		case []any:
			return len(v) == 0
		case map[string]any:
			return len(v) == 0
		}
		switch name {
		case "engine":
			return value == "podman"
		case "restart":
			return value == "no"
		case "state":
			return value == "running" && !adopt
		}
		return false
	})
	return c
}

// engineName returns the engine of a container or network glyph. The default is podman.
func engineName(g *scrolls.Glyph) string { return cmp.Or(port.Str(g.Attrs, "engine"), "podman") }

// A mount is a container's bind mount or named volume.
type mount struct {
	source, volume, target string
	readOnly               bool
}

func mountsOf(a scrolls.Attrs) []mount {
	list, _ := a["mounts"].([]any)
	var all []mount
	for _, value := range list {
		o, _ := value.(map[string]any)
		readOnly, _ := o["read_only"].(bool)
		all = append(all, mount{port.Str(o, "source"), port.Str(o, "volume"), port.Str(o, "target"), readOnly})
	}
	return all
}

// canMount reports whether a path is absolute, clean, and safe to use in the value of --mount.
func canMount(p string) bool {
	return path.IsAbs(p) && path.Clean(p) == p && !strings.ContainsAny(p, ",\"\x00\n")
}
