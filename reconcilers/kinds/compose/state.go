package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/system/images"
	"golem/state"
)

// The journal stores the types of this file, so their JSON must not change.

// A project is a snapshot of a compose project. The journal keeps two: from before golem, and from after the last apply.
type project struct {
	invocation
	Services map[string]service `json:"services,omitempty"`
	// Networks and Volumes map the names in docker to hashes of their definitions. External ones are left out.
	Networks map[string]string `json:"networks,omitempty"`
	Volumes  map[string]string `json:"volumes,omitempty"`
	Files    []managedFile     `json:"files,omitempty"`
	// HasSkippedFiles is true if golem did not write some file of the source, because a container may have written that path.
	HasSkippedFiles bool `json:"skipped_files,omitempty"`
	// Inputs has a content hash for each path that the project reads and that another glyph manages.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Undeclared has a hash of each file that compose loads and that no glyph declares. It is nil in the records of
	// golem 1.3 and earlier.
	Undeclared map[string]string `json:"undeclared,omitzero"`
	// Copies has those of the undeclared files that a rollback brings back; see copies.go. It is nil in the records of
	// a golem that applied an edit of such a file only with another change.
	Copies map[string]host.Node `json:"copies,omitzero"`
	// Unfinished has the actions that a failed run did not get to, if its leaf kept its changes.
	Unfinished map[string]verb `json:"unfinished,omitempty"`
	Held       images.History  `json:"held,omitempty"`
	Resolved   resolvedConfig  `json:"resolved,omitzero"`
}

// An invocation holds the options that select a project's files on compose's command line.
type invocation struct {
	Dir          string   `json:"dir,omitempty"`
	ComposeFiles []string `json:"compose_files,omitempty"`
	EnvFiles     []string `json:"env_files,omitempty"` // only of a project that was started by hand
}

// A service is a service's definition together with its containers.
type service struct {
	// Settings has a hash for each key of the definition, like "ports". It is nil if the containers' definition is unknown.
	Settings map[string]string `json:"settings,omitempty"`
	// EnvSecrets is a hash of the variables that the service gets as secrets or configs; "" if there are none, or if unknown.
	EnvSecrets string `json:"env_secrets,omitempty"`
	Image      string `json:"image,omitempty"`
	Platform   string `json:"platform,omitempty"`
	Context    string `json:"context,omitempty"` // the build context; "" if the image is not built
	// Dockerfile, Reads and Writes are real paths. Reads has all bind mounts, configs and secrets; Writes the writable mounts.
	Dockerfile string                `json:"dockerfile,omitempty"`
	Reads      []string              `json:"reads,omitempty"`
	Writes     []string              `json:"writes,omitempty"`
	Networks   []string              `json:"networks,omitempty"`
	Needs      map[string]dependency `json:"needs,omitempty"`
	Replicas   int                   `json:"replicas,omitempty"`
	HookImages []string              `json:"hook_images,omitempty"` // the images of its pre_start steps
	// IsJob is true if another service waits until this one has completed.
	IsJob bool `json:"job,omitempty"`
	// IsServer is true if the service is no job, and has ports or a health check. The records of golem 1.6 and earlier lack it.
	IsServer   bool        `json:"server,omitempty"`
	Containers []container `json:"containers,omitempty"`

	// otherVersion is set if the definition is unknown, and another version of compose created the containers.
	otherVersion string
}

// A dependency ties a service to another service.
type dependency struct {
	Condition string `json:"condition,omitempty"` // as in depends_on
	// Restart is true if the service restarts with the other. Joins is true if it uses a namespace or the volumes of the
	// other's container, and so must be recreated with it.
	Restart bool `json:"restart,omitempty"`
	Joins   bool `json:"joins,omitempty"`
}

// A container is one container of a service.
type container struct {
	ID        string  `json:"id"`
	Name      string  `json:"name"`
	Number    string  `json:"number"`      // among the service's replicas
	Hash      string  `json:"config_hash"` // compose's hash of the service's definition, from a label
	ImageID   string  `json:"image_id"`
	Status    status  `json:"status"`
	StartedAt string  `json:"started_at"`
	Mounts    []mount `json:"mounts,omitempty"`
	// Addresses has an entry like "shop_default 172.18.0.2" for each IP address.
	Addresses []string `json:"addresses,omitempty"`
	// IsFailing is true if the container was unhealthy, or between two restarts.
	IsFailing bool `json:"failing,omitempty"`

	details *inspection // nil for a container from the journal
}

type status string

const (
	statusUp   status = "up"   // also if it is paused, or docker restarts it
	statusDone status = "done" // it exited by itself with 0, like a migration
	statusDown status = "down"
)

// A mount is a bind mount or a volume.
type mount struct {
	Source     string `json:"source"` // a path, or a volume's name
	Target     string `json:"target"`
	IsVolume   bool   `json:"volume,omitempty"`
	IsWritable bool   `json:"writable,omitempty"`
}

// A managedFile is a file, link or directory that golem keeps for a project.
type managedFile struct {
	Path     host.Bytes `json:"path"`
	Written  host.Node  `json:"written"`
	Original host.Node  `json:"original"`
}

// A change holds everything that one apply changes in a project. The journal stores it in Step.Expect, and the project's
// previous state in Step.Inverse.
type change struct {
	From    project             `json:"-"`
	To      project             `json:"to"`
	Actions map[string]*action  `json:"actions,omitempty"` // by service
	Files   []fileChange        `json:"files,omitempty"`   // sorted by path
	Parents []replace.PathNode  `json:"parents,omitempty"` // the directories to create first
	Tags    map[string]tagState `json:"tags,omitempty"`    // the image names that the actions use
	// Restores is true if the step fills the project from a backup.
	Restores bool `json:"restores,omitempty"`
	// HasCheckpoint is true if the step takes a checkpoint or, in a rollback, undoes a version that has one.
	HasCheckpoint bool `json:"checkpoint,omitempty"`
}

// An action is the change of one service.
type action struct {
	Verb verb `json:"verb"`
	// ImageID is the image for new containers; "" if the step pulls or builds it.
	ImageID string `json:"image_id,omitempty"`
	Pull    string `json:"pull,omitempty"` // the reference to pull first
	Build   bool   `json:"build,omitempty"`
	// HookPulls are the images of the service's hooks that the host lacks.
	HookPulls []string `json:"hook_pulls,omitempty"`
	// Replaced is the image of the containers that the action replaces or removes.
	Replaced images.Image `json:"replaced,omitzero"`
	// FreesPort is true if another service needs a port of the present containers, so they stop first.
	FreesPort bool `json:"frees_port,omitempty"`

	// earlier holds the service's former containers. An undo attaches their anonymous volumes to the new containers.
	earlier []container
	// movedFrom is the service's old name, if the earlier containers are those of that service.
	movedFrom string
	reasons   []string
	isDrift   bool
}

// A verb is an action's name in the plan and its JSON.
type verb string

const (
	verbStart    verb = "start"
	verbRestart  verb = "restart"
	verbRecreate verb = "recreate"
	verbStop     verb = "stop"
	verbRemove   verb = "remove"
)

// A tagState has the ids of the images that a name refers to before and after a step. Before is "" if there is no such
// name yet, and After is "" if a pull or build decides.
type tagState struct {
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
}

// A fileChange is the change of one path.
type fileChange struct {
	Path   host.Bytes `json:"path"`
	Before host.Node  `json:"before"`
	After  host.Node  `json:"after"`
	// IsShared is true if the path is in a directory that a container mounts for writing.
	IsShared bool `json:"shared,omitempty"`

	isDrift bool // somebody else has changed or removed golem's file
}

func (p project) names() []string { return slices.Sorted(maps.Keys(p.Services)) }

// manages reports whether golem keeps a path for the project.
func (p project) manages(file string) bool {
	return slices.ContainsFunc(p.Files, func(f managedFile) bool { return string(f.Path) == file })
}

// containers lists the containers of all services.
func (p project) containers() (all []container) {
	for _, name := range p.names() {
		all = append(all, p.Services[name].Containers...)
	}
	return all
}

func (p project) imageIDs() (ids []string) {
	for _, c := range p.containers() {
		ids = append(ids, c.ImageID)
	}
	return ids
}

// withContainers returns the project's definitions with the containers that docker lists now.
func (p project) withContainers(now project) project {
	p.Services = maps.Clone(p.Services)
	for name, s := range p.Services {
		p.Services[name] = s.with(now.Services[name].Containers)
	}
	return p
}

func (s service) exists() bool { return len(s.Containers) > 0 }

// has reports whether any of the service's containers has a status.
func (s service) has(want status) bool {
	return slices.ContainsFunc(s.Containers, func(c container) bool { return c.Status == want })
}

// hasHash reports whether all containers of the service have the given config hash.
func (s service) hasHash(hash string) bool {
	return s.exists() && !slices.ContainsFunc(s.Containers, func(c container) bool { return c.Hash != hash })
}

// first returns the service's first container, or the zero container.
func (s service) first() container {
	if !s.exists() {
		return container{}
	}
	return s.Containers[0]
}

func (s service) ids() (ids []string) {
	for _, c := range s.Containers {
		ids = append(ids, c.ID)
	}
	return ids
}

// services lists the services planned for any of the given actions, like verbRestart. Without arguments, any action
// counts.
func (c *change) services(verbs ...verb) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Actions)), func(name string) bool {
		return len(verbs) > 0 && !slices.Contains(verbs, c.Actions[name].Verb)
	})
}

// creates reports whether the change creates containers for a service.
func (c *change) creates(name string) bool {
	a := c.Actions[name]
	if a == nil {
		return false
	}
	lacksContainers := len(c.From.Services[name].Containers) < max(1, c.To.Services[name].Replicas)
	return a.Verb == verbRecreate || (a.Verb == verbStart && lacksContainers)
}

// newImages lists the services that had an image before, and get another one. After a pull or a build, the image may turn
// out to be the same.
func (c *change) newImages() []string {
	return slices.DeleteFunc(c.services(), func(name string) bool {
		a := c.Actions[name]
		return !c.creates(name) || a.Replaced.ID == "" || a.ImageID == a.Replaced.ID
	})
}

// writeTo stores the change in a step. The lists of managed files are left out, because the step's records have them.
func (c *change) writeTo(s *state.Step) {
	stored := *c
	stored.From.Files, stored.To.Files = nil, nil
	s.Inverse, s.Expect = host.Encode(stored.From), host.Encode(stored)
}

func changeOf(s *state.Step) (*change, error) {
	c := &change{}
	if err := cmp.Or(json.Unmarshal(s.Expect, c), json.Unmarshal(s.Inverse, &c.From)); err != nil {
		return nil, fmt.Errorf("read the step on the project %s: %w", s.Resource, err)
	}
	return c, nil
}

// readRecord returns a project as golem found it and as golem left it. Both are empty for a nil record.
func readRecord(r *state.Record) (found, left project, err error) {
	if r == nil {
		return found, left, nil
	}
	if err := cmp.Or(json.Unmarshal(r.Found, &found), json.Unmarshal(r.After, &left)); err != nil {
		return found, left, fmt.Errorf("read the record of the project %s: %w", r.Resource, err)
	}
	return found, left, nil
}
