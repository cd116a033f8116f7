package fake

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Compose simulates docker-compose 2.26 (compose.go), and the docker commands that the kind compose uses (this file).
// A container whose command is "fail" exits at once, and with "done" it exits with 0. Builds, replicas, ports and volumes are not simulated.
type Compose struct {
	Root string
	// Registry lists the images that can be pulled.
	Registry []string
	// Runs, if set, is the program of every container. It gets the image's name and the content of the read-only mounts, and
	// returns false to exit at once.
	Runs func(image, mounted string) bool
	// Quits, if set, names an image whose containers exit with 0 at once.
	Quits string

	tags       map[string]string // image ids by name
	networks   map[string]string // projects by network name
	containers []*serviceContainer
	clock      int // makes ids and start times unique
}

// A serviceContainer has the fields of `docker container inspect`.
type serviceContainer struct {
	ID          string `json:"Id"`
	Name, Image string
	State       struct {
		Status, StartedAt string
		Running           bool
		ExitCode          int
	}
	Config struct {
		Image  string
		Labels map[string]string
	}
	HostConfig struct{ RestartPolicy struct{ Name string } }
	Mounts     []bindMount
	// NetworkSettings has the container's address while it runs.
	NetworkSettings struct{ Networks map[string]endpoint }

	fails  bool
	isJob  bool
	loaded string // the content of the read-only mounts at the last start
}

type endpoint struct{ IPAddress string }

type bindMount struct {
	Type, Source, Destination string
	RW                        bool
}

const composeLabel = "com.docker.compose."

func (k *serviceContainer) label(name string) string { return k.Config.Labels[composeLabel+name] }

// Run simulates a command. ok is false for a program other than docker and docker-compose.
func (c *Compose) Run(stdin []byte, argv ...string) (a Answer, ok bool) {
	if c.tags == nil {
		c.tags, c.networks = map[string]string{}, map[string]string{}
	}
	flags, words := composeArgs(argv[1:])
	switch argv[0] {
	case "docker":
		return c.docker(flags, words), true
	case "docker-compose":
		return c.compose(stdin, flags, words), true
	}
	return Answer{}, false
}

// Reboot stops all containers. It then starts those with the restart policy "always" that have run before, as docker does.
func (c *Compose) Reboot() {
	for _, k := range c.containers {
		if k.State.Running {
			k.exit(137)
		}
		if k.HostConfig.RestartPolicy.Name == "always" && k.State.StartedAt != "" {
			c.start(k)
		}
	}
}

// Quit lets the program of a running container exit with 0.
func (c *Compose) Quit(name string) { c.container(name).exit(0) }

// Address returns the IP address of a container, or "" if it does not run.
func (c *Compose) Address(name string) string { return c.container(name).address() }

func (k *serviceContainer) address() string { return k.NetworkSettings.Networks["default"].IPAddress }

func (k *serviceContainer) exit(code int) {
	k.State.Status, k.State.Running, k.State.ExitCode, k.NetworkSettings.Networks = "exited", false, code, nil
}

// connect gives a container the lowest free address, as docker does.
func (c *Compose) connect(k *serviceContainer) {
	k.NetworkSettings.Networks = nil
	for n := 2; k.address() == ""; n++ {
		address := fmt.Sprint("172.18.0.", n)
		if !slices.ContainsFunc(c.containers, func(other *serviceContainer) bool { return other.address() == address }) {
			k.NetworkSettings.Networks = map[string]endpoint{"default": {address}}
		}
	}
}

// Print returns a fingerprint of the images, networks and containers, without ids of containers and start times.
func (c *Compose) Print() string {
	lines := []string{fmt.Sprintln(c.tags, c.networks)}
	for _, k := range c.containers {
		if k.State.Running {
			lines = append(lines, fmt.Sprintf("%s runs with %q\n", k.Name, k.loaded))
		}
		lines = append(lines, fmt.Sprintln(k.Name, k.Image, k.Config.Image, k.label("config-hash"), k.Mounts))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

func (c *Compose) docker(flags map[string][]string, words []string) (a Answer) {
	last := words[len(words)-1]
	switch words[0] {
	case "ps":
		return c.list(flags)
	case "container":
		var found []*serviceContainer
		a = c.eachContainer(words[2:], func(k *serviceContainer) { found = append(found, k) })
		a.Out = jsonText(found)
	case "start", "restart":
		return c.eachContainer(words[1:], c.start)
	case "stop":
		return c.eachContainer(words[1:], func(k *serviceContainer) { k.exit(137) })
	case "update":
		return c.eachContainer(words[1:], func(k *serviceContainer) { k.HostConfig.RestartPolicy.Name = flags["restart"][0] })
	case "rm":
		return c.eachContainer(words[1:], c.remove)
	case "logs":
		a.Err = "its last words\n"
	case "network":
		if words[1] == "rm" {
			delete(c.networks, last)
		}
		for _, name := range slices.Sorted(maps.Keys(c.networks)) {
			if slices.Contains(flags["filter"], "label="+composeLabel+"project="+c.networks[name]) {
				a.Out += name + "\n"
			}
		}
	case "images":
		for _, name := range slices.Sorted(maps.Keys(c.tags)) {
			a.Out += name + " " + c.tags[name] + "\n"
		}
	case "pull":
		if !slices.Contains(c.Registry, last) {
			return daemonError("manifest for %s not found: manifest unknown: manifest unknown", last)
		}
		c.tags[last] = "sha256:" + hexDigest(last)
	case "image", "rmi":
		return c.onImage(words[0], last, "")
	case "tag":
		return c.onImage("tag", words[1], last)
	default:
		return Answer{Err: fmt.Sprintf("docker: '%s' is not a docker command.\n", words[0]), Code: 1}
	}
	return a
}

// list simulates `docker ps`: the ids of all containers or of a project's, the projects of some ids, or the names of those that run in a network.
func (c *Compose) list(flags map[string][]string) (a Answer) {
	for _, k := range slices.Backward(c.containers) {
		switch project := k.label("project"); {
		case slices.Contains(flags["filter"], "id="+k.ID[:12]):
			a.Out += project + "\n"
		case len(flags["filter"]) == 0, slices.Contains(flags["filter"], "label="+composeLabel+"project="+project):
			a.Out += k.ID + "\n"
		case k.State.Running && slices.Contains(flags["filter"], "network="+project+"_default"):
			a.Out += k.Name[1:] + "\n"
		}
	}
	return a
}

// onImage inspects, tags or untags an image. An image exists while it has a name or a container.
func (c *Compose) onImage(command, name, newName string) (a Answer) {
	id := cmp.Or(c.tags[name], "sha256:"+name)
	names := slices.DeleteFunc(slices.Collect(maps.Keys(c.tags)), func(tag string) bool { return c.tags[tag] != id })
	user := slices.IndexFunc(c.containers, func(k *serviceContainer) bool { return k.Image == id })
	switch {
	case len(names) == 0 && user < 0:
		return daemonError("No such image: %s", name)
	case command == "image":
		a.Out = jsonText([]any{map[string]any{"Id": id, "RepoDigests": []string{}}})
	case command == "tag":
		c.tags[newName] = id
	case len(names) == 1 && user >= 0:
		return daemonError("conflict: unable to remove repository reference %q (must force) - container %.12s is using its referenced image %.12s",
			name, c.containers[user].ID, strings.TrimPrefix(id, "sha256:"))
	default:
		delete(c.tags, name)
	}
	return a
}

func (c *Compose) container(name string) *serviceContainer {
	if at := slices.IndexFunc(c.containers, func(k *serviceContainer) bool { return k.ID == name || k.Name == "/"+name }); at >= 0 {
		return c.containers[at]
	}
	return nil
}

func (c *Compose) eachContainer(names []string, do func(*serviceContainer)) (a Answer) {
	for _, name := range names {
		if k := c.container(name); k != nil {
			do(k)
		} else {
			a = daemonError("No such container: %s", name)
		}
	}
	return a
}

func (c *Compose) start(k *serviceContainer) {
	c.clock++
	c.connect(k)
	k.State.Status, k.State.Running, k.State.ExitCode = "running", true, 0
	k.State.StartedAt, k.loaded = fmt.Sprintf("2026-01-01T00:00:00.%09dZ", c.clock), ""
	for _, m := range k.Mounts {
		if text, err := c.read(m.Source); err == nil && !m.RW {
			k.loaded += string(text)
		}
	}
	if k.fails || (c.Runs != nil && !c.Runs(k.Config.Image, k.loaded)) {
		k.exit(1)
	} else if k.isJob || k.Config.Image == c.Quits {
		k.exit(0)
	}
}

func (c *Compose) remove(k *serviceContainer) {
	c.containers = slices.DeleteFunc(c.containers, func(other *serviceContainer) bool { return other == k })
}

func daemonError(format string, args ...any) Answer {
	return Answer{Err: "Error response from daemon: " + fmt.Sprintf(format, args...) + "\n", Code: 1}
}

func hexDigest(value any) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, value))) }
