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

// Pods simulates podman and docker, each with its own containers, networks, volumes and images. The state can be kept
// in a file, so that it survives a killed test process.
//
// A container with the command "end CODE" exits at once with that code; with the restart policy "always", it appears as
// running and restarted once. Any other container runs until it is stopped.
type Pods struct {
	State string // the state file; "" keeps the state in memory
	held  *podMemory
}

// A podMemory is the state of both engines.
type podMemory struct {
	Engines map[string]*Engine
	Next    int
}

// An Engine is the state of the simulated podman or docker.
type Engine struct {
	Containers map[string]*Container // by id
	Networks   map[string]*Network   // by name
	Volumes    map[string]bool       // by name; true for anonymous ones
	Rows       map[string]string     // the data in each volume, by its name
	Images     map[string]*Image     // by id
	// Registry has the images that can be pulled, by name.
	Registry map[string]*Image
}

// A Container is a simulated container.
type Container struct {
	ID, Name, Image, Ref string
	Cmd, Env             []string
	Labels               map[string]string
	Ports                []string
	Mounts               []string
	Networks             []string
	Mode                 string
	Restart              string
	Anonymous            string // the name of the container's anonymous volume, if any
	Running, Paused      bool
	Code                 int
	Data                 string // the content of the writable layer
}

// ends reports whether the container's command exits at once.
func (c *Container) ends() bool { return len(c.Cmd) > 1 && c.Cmd[0] == "end" }

// A Network is a simulated container network.
type Network struct {
	ID, Name, Driver, Subnet, Gateway string
	Internal                          bool
	Labels, Options                   map[string]string
}

// An Image is a simulated container image.
type Image struct {
	ID     string
	Names  []string
	Labels map[string]string
	Volume bool // the image's containers get an anonymous volume
}

// ownNetworks are each engine's predefined networks, with the default network first.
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
				panic(err) // only this fake writes the file
			}
		}
	}
	for _, name := range []string{"podman", "docker"} {
		if m.Engines[name] == nil {
			m.Engines[name] = &Engine{
				Containers: map[string]*Container{}, Volumes: map[string]bool{}, Images: map[string]*Image{}, Registry: map[string]*Image{},
				Networks: map[string]*Network{}, Rows: map[string]string{},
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

// saveJSON replaces a file atomically, so that a kill cannot truncate it.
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

// Change lets a test modify an engine's state directly.
func (p *Pods) Change(engine string, change func(e *Engine)) {
	m := p.memory()
	change(m.Engines[engine])
	p.save(m)
}

// Print returns a fingerprint of both engines. It omits the ids of golem's containers and networks, which change
// whenever golem recreates them.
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
			rows := e.Rows[name]
			if anonymous {
				name = "-"
			}
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s volume %s %s", engine, name, rows)))
		}
		for id, i := range e.Images {
			lines = append(lines, fmt.Sprintf("%s image %s %v", engine, id, slices.Sorted(slices.Values(i.Names))))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// podError returns an engine's failure with a message and the exit code 125.
func podError(text string) error { return &refusal{Answer{Err: "Error: " + text, Code: 125}} }

// A refusal is the output and exit code of a failed engine command.
type refusal struct{ Answer }

func (e *refusal) Error() string { return e.Err }

// played is the Debian release whose recorded engine output the fake replays.
const played = "trixie"

var engineAnswers = map[string]func() ([]Said, error){
	"podman": sync.OnceValues(func() ([]Said, error) { return Recorded(played, "podman") }),
	"docker": sync.OnceValues(func() ([]Said, error) { return Recorded(played, "docker") }),
}

// refused returns the error that the real engine printed for a recorded command. It substitutes the given name for the
// container, network or image in the recording.
func (r *podRun) refused(name string, command ...string) error {
	said, err := engineAnswers[r.engine]()
	if err != nil {
		return err
	}
	a, ok := Replay(said, append([]string{r.engine}, command...)...)
	if !ok || a.Code == 0 { // the recordings use "none" as a missing name, but docker really has a network of that name
		return podError(name + " not found")
	}
	isWarning := func(line string) bool { return strings.HasPrefix(line, "time=") } // these warnings concern only the machine on which the output was recorded
	lines := slices.DeleteFunc(strings.SplitAfter(a.Err, "\n"), isWarning)
	a.Err = strings.TrimSpace(strings.Join(lines, ""))
	recorded := command[len(command)-1]
	if command[0] == "create" {
		recorded = "web"
	}
	a.Err = strings.ReplaceAll(a.Err, recorded, name)
	return &refusal{a}
}

// Run simulates a command. It returns false unless the program is podman or docker.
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
		panic(err) // the embedded recordings are unreadable
	}
	return Answer{Out: out}, true
}

// Host runs an engine command as an administrator would, and returns its output. It panics if the command fails.
func (p *Pods) Host(argv ...string) string {
	a, _ := p.Run(argv...)
	if a.Code != 0 {
		panic(strings.Join(argv, " ") + ": " + a.Err)
	}
	return strings.TrimSpace(a.Out)
}
