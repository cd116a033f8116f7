package fake

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A podRun is one invocation of podman or docker.
type podRun struct {
	m       *podMemory
	e       *Engine
	engine  string
	changed bool
}

// podArgs splits a command line into options, which may repeat, and positional arguments. If stop is true, options end at
// the first positional argument: in "create IMAGE COMMAND...", later options belong to the command.
func podArgs(args []string, stop bool) (map[string][]string, []string) {
	options, words := map[string][]string{}, []string{}
	for i := 0; i < len(args); i++ {
		name, value, eq := strings.Cut(strings.TrimPrefix(args[i], "--"), "=")
		switch {
		case args[i] == "--":
			return options, append(words, args[i+1:]...)
		case !strings.HasPrefix(args[i], "--"):
			if words = append(words, args[i]); stop {
				return options, append(words, args[i+1:]...)
			}
		case eq || slices.Contains([]string{"all", "external", "no-trunc", "force", "volumes", "internal", "quiet"}, name):
			options[name] = append(options[name], value)
		case i+1 < len(args):
			i++
			options[name] = append(options[name], args[i])
		}
	}
	return options, words
}

func (r *podRun) act(args []string) (string, error) {
	verb, rest := args[0], args[1:]
	if verb == "image" || verb == "network" || verb == "volume" {
		verb, rest = verb+" "+args[1], args[2:]
	}
	options, words := podArgs(rest, verb == "create")
	switch verb {
	case "ps":
		return r.ps(options), nil
	case "inspect":
		return inspectEach(r, words, r.find, r.tell, "inspect", "--type", "container", "none")
	case "image inspect":
		return r.inspectImage(strings.Join(options["format"], ""), words[0])
	case "volume inspect":
		return r.mountpoint(words[0])
	case "images":
		return r.listTags(), nil
	case "network ls":
		return strings.Join(slices.Sorted(maps.Keys(r.e.Networks)), "\n") + "\n", nil
	case "network inspect":
		find := func(name string) *Network { return r.e.Networks[name] }
		return inspectEach(r, words, find, r.tellNetwork, "network", "inspect", "none")
	case "version":
		said, err := engineAnswers[r.engine]()
		a, _ := Replay(said, r.engine, "version", "--format", "{{.Client.Version}}")
		return a.Out, err
	case "info": // golem only queries the storage directory and driver
		if options["format"][0] == "{{.Store.GraphRoot}}" {
			return "/var/lib/containers/storage\n", nil
		}
		return `[["Backing Filesystem","extfs"],["Supports d_type","true"]]` + "\n", nil
	case "logs":
		return "its last words\n", nil
	}
	r.changed = true
	switch verb {
	case "create":
		return r.create(options, words)
	case "start", "stop", "rename", "rm", "pause", "unpause":
		return "", r.change(verb, words, options)
	case "volume rm":
		return "", r.removeVolume(words[0])
	case "update":
		r.find(words[0]).Restart = options["restart"][0]
		return words[0] + "\n", nil
	case "pull", "load":
		return "", r.pull(append(options["input"], words...)[0])
	case "rmi":
		for _, name := range words {
			if err := r.rmi(name, len(options["force"]) > 0); err != nil {
				return "", err
			}
		}
		return "", nil
	case "tag":
		i := r.image(words[0])
		if i == nil {
			return "", podError(words[0] + ": image not known")
		}
		r.name(i, words[1])
		return "", nil
	case "untag":
		i := r.image(words[0])
		i.Names = except(i.Names, words[1])
		return "", nil
	case "network create":
		return "", r.makeNetwork(options, words[0])
	case "network rm":
		return "", r.dropNetwork(words[0])
	case "network connect", "network disconnect":
		return "", r.connect(verb == "network connect", words[0], words[1])
	}
	return "", podError("unknown command " + verb)
}

func (r *podRun) id() string {
	r.m.Next++
	return fmt.Sprintf("%064x", 0xabc000+r.m.Next)
}

func (r *podRun) find(name string) *Container {
	if c := r.e.Containers[name]; c != nil {
		return c
	}
	for _, c := range r.e.Containers {
		if c.Name == name {
			return c
		}
	}
	return nil
}

func (r *podRun) image(name string) *Image {
	for id, i := range r.e.Images {
		if id == strings.TrimPrefix(name, "sha256:") || slices.Contains(i.Names, name) {
			return i
		}
	}
	return nil
}

func (r *podRun) sha(id string) string {
	if r.engine == "docker" {
		return "sha256:" + id
	}
	return id
}
