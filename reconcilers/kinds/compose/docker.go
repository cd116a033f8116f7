package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/engines"
	"golem/reconcilers/system/images"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/verify/faults"
)

// Compose's labels on containers and networks.
const (
	labelProject = "com.docker.compose.project"
	labelService = "com.docker.compose.service"
	labelNumber  = "com.docker.compose.container-number"
	labelHash    = "com.docker.compose.config-hash"
	labelVersion = "com.docker.compose.version"
	labelOneOff  = "com.docker.compose.oneoff" // "True" for the containers of `compose run`
)

const dockerUnit = engines.DockerUnit

var (
	errNoDocker      = phrases.WithHint("docker is not installed", `declare apt "docker.io" and apt "docker-compose" above it, or run: golem add compose`)
	errDockerStopped = phrases.WithHint(dockerUnit+" does not run", `start it, or declare service "docker" { state = "running" } above the project`)
)

// A client runs docker and compose for one project.
type client struct {
	w    *port.World
	name string
}

func (c client) images() images.Store { return images.Store{World: c.w, Engine: engines.Docker} }

func (c client) engine() engines.Engine {
	return engines.Engine{Host: c.w.Host, Name: engines.Docker, Timeout: c.w.Timeout}
}

// imageOwner returns "compose.NAME". It is part of the extra tags with which golem keeps old images for a rollback.
func (c client) imageOwner() string { return Sort + "." + c.name }

func (c client) query(ctx context.Context, args ...string) (string, error) {
	out, err := c.engine().Query(ctx, args...)
	return out, explainEngineError(err)
}

// explainEngineError replaces the error of a missing or stopped engine. Debian 13 can have docker's client without its daemon.
func explainEngineError(err error) error {
	if errors.Is(err, exec.ErrNotFound) {
		return errNoDocker
	}
	if !engines.Says(err, "connect to the docker") {
		return err
	}
	if strings.Contains(err.Error(), "permission denied") {
		return phrases.WrapWithHint(err, "run golem as root")
	}
	if _, missing := replace.Program("dockerd"); missing != nil && os.Getenv("DOCKER_HOST") == "" {
		return errNoDocker
	}
	return errDockerStopped
}

// docker runs a docker command that changes the host.
func (c client) docker(ctx context.Context, args ...string) error {
	_, err := c.engine().Change(ctx, false, args...)
	return err
}

// checkRunning fails if docker's unit is stopped. A plan asks first, because any query would start docker through its socket.
func (c client) checkRunning(ctx context.Context) (hasUnit bool, _ error) {
	hasUnit, isStopped, err := c.engine().Daemon(ctx)
	if isStopped {
		return true, errDockerStopped
	}
	return hasUnit, err
}

// An inspection is the part of `docker inspect` that golem reads.
type inspection struct {
	ID, Name, Image, HostnamePath string
	RestartCount                  int
	Created                       time.Time
	State                         struct {
		Status, StartedAt string
		Running           bool
		ExitCode          int
		Health            struct {
			Status string
			Log    []struct{ Output string }
		}
	}
	Config struct {
		Image  string
		Env    []string
		Labels map[string]string
	}
	HostConfig struct {
		RestartPolicy struct {
			Name              string
			MaximumRetryCount int
		}
		PortBindings map[string][]struct{ HostIP, HostPort string }
	}
	Mounts []struct {
		Type, Name, Source, Destination string
		RW                              bool
	}
	NetworkSettings struct {
		Networks map[string]struct{ IPAddress, GlobalIPv6Address string }
	}
}

func (in *inspection) facts() faults.Container {
	return faults.Container{Status: in.State.Status, Health: in.State.Health.Status, StartedAt: in.State.StartedAt, Restarts: in.RestartCount}
}

// observe reads the project's containers from docker, grouped by service. It reads no compose file, so each service has
// only its containers, image and mounts set.
func (c client) observe(ctx context.Context) (project, error) {
	p := project{Services: map[string]service{}}
	out, err := c.query(ctx, "ps", "--all", "--quiet", "--no-trunc", "--filter=label="+labelProject+"="+c.name, "--filter=label="+labelOneOff+"=False")
	var all []*inspection
	inBackup := stopped.Read(c.w.Host)
	if ids := strings.Fields(out); err == nil && len(ids) > 0 {
		if out, err = c.query(ctx, append([]string{"container", "inspect"}, ids...)...); err == nil {
			err = json.Unmarshal([]byte(out), &all)
		}
	}
	if err != nil {
		return p, fmt.Errorf("list the containers of %s: %w", c.name, err)
	}
	inBackup = append(inBackup, stopped.Read(c.w.Host)...) // a stop may have begun or ended during the query
	for _, in := range slices.Backward(all) {              // docker lists the newest first, and its labels name the newest files
		if inBackup.HasContainer(in.ID) { // the backup will start it again
			in.State.Running, in.State.Status, in.State.ExitCode, in.State.Health.Status = true, "running", 0, ""
		}
		name, found := in.Config.Labels[labelService], c.containerOf(in)
		s := p.Services[name]
		s.Image, s.Containers = in.Config.Image, append(s.Containers, found)
		s.addMounts(c.w, found.Mounts)
		slices.SortFunc(s.Containers, func(a, b container) int { return cmp.Compare(a.Name, b.Name) })
		p.Services[name], p.invocation = s, in.invocation()
	}
	return p, nil
}

func (c client) containerOf(in *inspection) container {
	found := container{
		ID: in.ID, Name: strings.TrimPrefix(in.Name, "/"), Number: in.Config.Labels[labelNumber], Hash: in.Config.Labels[labelHash],
		ImageID: strings.TrimPrefix(in.Image, "sha256:"), Status: c.statusOf(in), StartedAt: in.State.StartedAt,
		Addresses: in.addresses(), details: in,
	}
	verdict := faults.Judge(in.facts(), time.Now())
	found.IsFailing = verdict == faults.Restarting || verdict == faults.Unhealthy
	for _, m := range in.Mounts {
		if m.Type == "bind" || m.Type == "volume" {
			found.Mounts = append(found.Mounts, mount{Source: cmp.Or(m.Name, m.Source), Target: m.Destination, IsVolume: m.Type == "volume", IsWritable: m.RW})
		}
	}
	slices.SortFunc(found.Mounts, func(a, b mount) int { return cmp.Compare(a.Target, b.Target) })
	return found
}

func (c client) statusOf(in *inspection) status {
	if in.State.Running {
		return statusUp
	}
	if in.State.Status != "exited" || in.State.ExitCode != 0 || survivesBoot(in.HostConfig.RestartPolicy.Name) {
		return statusDown
	}
	// A job and a stopped server both exit with 0. Only docker's own file records that somebody stopped a container.
	config := port.ReadOrEmpty(c.w.Host, path.Join(path.Dir(in.HostnamePath), "config.v2.json"))
	if strings.Contains(config, `"HasBeenManuallyStopped":true`) {
		return statusDown
	}
	return statusDone
}

// survivesBoot reports whether docker starts a container with a restart policy after a boot.
func survivesBoot(policy string) bool { return policy == "always" || policy == "unless-stopped" }

// invocation returns the options with which compose created the container.
func (in *inspection) invocation() invocation {
	dir := in.Config.Labels[labelProject+".working_dir"]
	paths := func(label string) (all []string) {
		for name := range strings.FieldsFuncSeq(in.Config.Labels[label], func(r rune) bool { return r == ',' }) {
			all = append(all, absolute(dir, name))
		}
		return all
	}
	return invocation{Dir: dir, ComposeFiles: paths(labelProject + ".config_files"), EnvFiles: paths(labelProject + ".environment_file")}
}

func absolute(dir, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(dir, name)
}

var anonymousName = pattern.Of(`^[0-9a-f]{64}$`)

func (m mount) isAnonymous() bool { return m.IsVolume && anonymousName().MatchString(m.Source) }

// foreignMembers lists the running containers in a network that are not services of the project.
func (c client) foreignMembers(ctx context.Context, network string, own project) ([]string, error) {
	out, err := c.query(ctx, "ps", "--format={{.Names}}", "--filter=network="+network)
	if err != nil {
		return nil, fmt.Errorf("list the containers in the network %s: %w", network, err)
	}
	return slices.DeleteFunc(strings.Fields(out), func(name string) bool {
		return slices.ContainsFunc(own.containers(), func(k container) bool { return k.Name == name })
	}), nil
}

// networks lists the networks that compose has created for the project.
func (c client) networks(ctx context.Context) ([]string, error) {
	out, err := c.query(ctx, "network", "ls", "--format={{.Name}}", "--filter=label="+labelProject+"="+c.name)
	if err != nil {
		return nil, fmt.Errorf("list the networks of %s: %w", c.name, err)
	}
	return strings.Fields(out), nil
}

// unlessNoDocker returns err, or nil if err means that docker is not installed. A cleanup then has nothing to do.
func unlessNoDocker(err error) error {
	if errors.Is(explainEngineError(err), errNoDocker) {
		return nil
	}
	return err
}
