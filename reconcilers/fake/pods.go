package fake

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
)

// Pods plays podman, or docker, each with containers, networks, volumes and images of its
// own. All it knows is kept in a file, so that a process that is killed finds it again.
//
// The first word of a container's command says how it behaves: "end" ends at once with
// the exit code that is its second, and where it is always started again, it was so by the first
// look; whatever else runs until it is stopped.
type Pods struct {
	State string // the file; "" for none
	held  *podMemory
}

// A podMemory is what the engines know.
type podMemory struct {
	Engines map[string]*Engine
	Next    int
}

// An Engine is one of them.
type Engine struct {
	Containers map[string]*Container // by id
	Networks   map[string]*Network   // by name
	Volumes    map[string]bool       // by name; true for anonymous ones
	Images     map[string]*Image     // by id
	// Registry is what can be pulled: a name's image.
	Registry map[string]*Image
}

// A Container is one of an engine's.
type Container struct {
	ID, Name, Image, Ref string
	Cmd, Env             []string
	Labels               map[string]string
	Ports                []string
	Mounts               []string
	Networks             []string
	Mode                 string
	Restart              string
	Anonymous            string // a volume that came with it
	Running, Paused      bool
	Code                 int
	Data                 string // what was written inside
}

// ends says that the container's program ends at once.
func (c *Container) ends() bool { return len(c.Cmd) > 1 && c.Cmd[0] == "end" }

// A Network is one of an engine's.
type Network struct {
	ID, Name, Driver, Subnet, Gateway string
	Internal                          bool
	Labels, Options                   map[string]string
}

// An Image is one of an engine's.
type Image struct {
	ID     string
	Names  []string
	Labels map[string]string
	Volume bool // containers made from it come with a volume
}

// ownNetworks are those that an engine comes with, the one that containers are on by default first.
var (
	ownNetworks = map[string][]string{"podman": {"podman"}, "docker": {"bridge", "host", "none"}}
	drivers     = map[string]string{"podman": "bridge", "bridge": "bridge", "host": "host", "none": "null"}
)

func (p *Pods) memory() *podMemory {
	m := cmp.Or(p.held, &podMemory{Engines: map[string]*Engine{}})
	if p.State != "" {
		if data, err := os.ReadFile(p.State); err == nil {
			m = &podMemory{Engines: map[string]*Engine{}}
			if err := json.Unmarshal(data, m); err != nil {
				panic(err) // the test's own file
			}
		}
	}
	for _, name := range []string{"podman", "docker"} {
		if m.Engines[name] == nil {
			m.Engines[name] = &Engine{
				Containers: map[string]*Container{}, Volumes: map[string]bool{}, Images: map[string]*Image{}, Registry: map[string]*Image{},
				Networks: map[string]*Network{},
			}
			for i, own := range ownNetworks[name] {
				m.Engines[name].Networks[own] = &Network{ID: fmt.Sprintf("%064x", i+1), Name: own, Driver: drivers[own]}
			}
		}
	}
	return m
}

func (p *Pods) save(m *podMemory) {
	if p.held = m; p.State == "" {
		return
	}
	if err := saveJSON(p.State, m); err != nil {
		panic(err)
	}
}

// saveJSON replaces a file in one step, so that a kill leaves it whole.
func saveJSON(file string, value any) error {
	data, err := json.Marshal(value)
	if err == nil {
		err = os.WriteFile(file+".new", data, 0o600)
	}
	if err == nil {
		err = os.Rename(file+".new", file)
	}
	return err
}

// Change lets a test, or somebody on the host, change what an engine has.
func (p *Pods) Change(engine string, change func(e *Engine)) {
	m := p.memory()
	change(m.Engines[engine])
	p.save(m)
}

// Print is a fingerprint of all that the engines have. An id of what bears a label is not
// in it: that is new whenever the thing is made.
func (p *Pods) Print() string {
	m := p.memory()
	var lines []string
	for engine, e := range m.Engines {
		for id, c := range e.Containers {
			labels := maps.Clone(c.Labels)
			if labels["golem.make"] != "" {
				id = "-"
				delete(labels, "golem.make")
			}
			nets, env := slices.Sorted(slices.Values(c.Networks)), slices.Sorted(slices.Values(c.Env))
			lines = append(lines, fmt.Sprintf("%s container %s %s %s %v %v %v %v %v %v %s %v %s", engine, c.Name, id, c.Ref, c.Cmd, env,
				labels, c.Ports, c.Mounts, nets, c.Restart, status(c), c.Data))
		}
		for _, n := range e.Networks {
			id, labels := n.ID, maps.Clone(n.Labels)
			if labels["golem.make"] != "" {
				id = "-"
				delete(labels, "golem.make")
			}
			lines = append(lines, fmt.Sprintf("%s network %s %s %s %s %s %v %v %v", engine, n.Name, id, n.Driver, n.Subnet, n.Gateway, n.Internal, labels, n.Options))
		}
		for name, anonymous := range e.Volumes {
			if anonymous {
				name = "-"
			}
			lines = append(lines, fmt.Sprintf("%s volume %s", engine, name))
		}
		for id, i := range e.Images {
			lines = append(lines, fmt.Sprintf("%s image %s %v", engine, id, i.Names))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// podError is what an engine says when it refuses something.
func podError(text string) error { return &refusal{Answer{Err: "Error: " + text, Code: 125}} }

// A refusal is what an engine says to a command that fails, and how it ends.
type refusal struct{ Answer }

func (e *refusal) Error() string { return e.Err }

// played is the release of Debian whose engines these are.
const played = "trixie"

var engineAnswers = map[string]func() ([]Said, error){
	"podman": sync.OnceValues(func() ([]Said, error) { return Recorded(played, "podman") }),
	"docker": sync.OnceValues(func() ([]Said, error) { return Recorded(played, "docker") }),
}

// refused returns what the real engine said to a command that was recorded, about a thing of another name: the last word of
// the command is the name there.
func (r *podRun) refused(name string, command ...string) error {
	said, err := engineAnswers[r.engine]()
	if err != nil {
		return err
	}
	a, ok := Replay(said, append([]string{r.engine}, command...)...)
	if !ok || a.Code == 0 { // docker has a network called none
		return podError(name + " not found")
	}
	isWarning := func(line string) bool { return strings.HasPrefix(line, "time=") } // about the host
	lines := slices.DeleteFunc(strings.SplitAfter(a.Err, "\n"), isWarning)
	a.Err = strings.TrimSpace(strings.Join(lines, ""))
	recorded := command[len(command)-1]
	if command[0] == "create" {
		recorded = "web"
	}
	a.Err = strings.ReplaceAll(a.Err, recorded, name)
	return &refusal{a}
}

// Run answers one command; false for a program that it does not play.
func (p *Pods) Run(argv ...string) (Answer, bool) {
	m := p.memory()
	if m.Engines[argv[0]] == nil {
		return Answer{}, false
	}
	run := podRun{m: m, e: m.Engines[argv[0]], engine: argv[0]}
	out, err := run.act(argv[1:])
	if run.changed {
		p.save(m)
	}
	if said, ok := errors.AsType[*refusal](err); ok {
		return Answer{Out: out, Err: said.Err, Code: said.Code}, true
	}
	if err != nil {
		panic(err) // what was recorded cannot be read
	}
	return Answer{Out: out}, true
}

// Host runs commands as somebody on the host does, who gets it right.
func (p *Pods) Host(argv ...string) string {
	a, _ := p.Run(argv...)
	if a.Code != 0 {
		panic(strings.Join(argv, " ") + ": " + a.Err)
	}
	return strings.TrimSpace(a.Out)
}
