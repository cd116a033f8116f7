package hostunits

import (
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/system/engines"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/system/systemd"
)

// A Container is a running container of root's docker or podman.
type Container struct {
	Engine, ID, Name string
	PID              int    // of its first process, on the host
	Project, Service string // set for a service of a compose project on docker
	Unit             string // the service that podman runs it for, or ""
	Command          string
	Writes           []string // the host's paths of its writable mounts
	IsRemovedAtStop  bool
}

// Line returns the container's line in a stopped.List.
func (c Container) Line() string {
	if c.Project != "" {
		return stopped.ContainerPrefix + c.ID
	}
	return stopped.ContainerPrefix + c.Engine + ":" + c.ID
}

func (u Manager) engine(name string) engines.Engine {
	return engines.Engine{Host: u.world.Host, Name: name, Timeout: u.world.Timeout}
}

// Containers lists the running containers of an engine. An engine that is missing or stopped has none.
func (u Manager) Containers(ctx context.Context, engine string) (all []Container, _ error) {
	e := u.engine(engine)
	if _, isStopped, err := e.Daemon(ctx); err != nil || isStopped {
		return nil, err
	}
	ids, err := e.Query(ctx, "ps", "--quiet")
	if errors.Is(err, exec.ErrNotFound) || (err == nil && strings.TrimSpace(ids) == "") {
		return nil, nil
	}
	var found []struct {
		ID, Name   string
		Args       []string
		State      struct{ Pid int }
		Config     struct{ Labels map[string]string }
		HostConfig struct{ AutoRemove bool }
		Mounts     []struct {
			Source string
			RW     bool
		}
	}
	if err == nil {
		var text string
		text, err = e.Query(ctx, append([]string{"container", "inspect"}, strings.Fields(ids)...)...)
		if err == nil || engines.Says(err, "no such") { // a container may have gone since
			err = json.Unmarshal([]byte(text), &found)
		}
	}
	for _, in := range found {
		c := Container{
			Engine: engine, ID: in.ID[:min(len(in.ID), 12)], Name: strings.TrimPrefix(in.Name, "/"), PID: in.State.Pid,
			Unit: in.Config.Labels["PODMAN_SYSTEMD_UNIT"], Command: " " + strings.Join(in.Args, " "), IsRemovedAtStop: in.HostConfig.AutoRemove,
		}
		if engine == engines.Docker {
			c.Project, c.Service = compose.ServiceOf(in.Config.Labels)
		}
		for _, m := range in.Mounts {
			if m.RW {
				c.Writes = append(c.Writes, m.Source)
			}
		}
		if c.PID != 0 {
			all = append(all, c)
		}
	}
	return all, host.Wrap(err, "list the containers of", engine)
}

// StopsWith returns a container, and the running ones of its project that depend on it, as RunningOf does for a unit.
func (u Manager) StopsWith(ctx context.Context, c Container) ([]string, error) {
	running := []string{c.Line()}
	if c.Project == "" {
		return running, nil
	}
	ids, err := compose.RunningDependents(ctx, u.projects(), c.Project, c.Service)
	for _, id := range ids {
		running = append(running, stopped.ContainerPrefix+id)
	}
	return running, err
}

// StopServer stops the container of a database server, which gets up to patience to save its data. A plain stop would kill a server
// that needs over ten seconds, or whose shell does not pass the signal on. killed has the container if the server took too long.
func (u Manager) StopServer(ctx context.Context, c Container, pid int, signal syscall.Signal, patience time.Duration) (killed []string, _ error) {
	ctx = context.WithoutCancel(ctx)
	e := u.engine(c.Engine)
	e.Timeout += patience
	began, _ := proc.Of(pid).Stat()
	runs := func() bool {
		now, exists := proc.Of(pid).Stat()
		return exists && !now.IsZombie && now.StartedAt == began.StartedAt
	}
	// The engine's stop comes first, so that no restart policy starts the container again.
	ended := make(chan error, 1)
	go func() {
		_, err := e.Change(ctx, false, "stop", "-t", strconv.Itoa(int(patience.Seconds())+1), c.ID)
		ended <- err
	}()
	for since, isSignalled := time.Now(), false; ; {
		select {
		case err := <-ended:
			if time.Since(since) > patience {
				killed = []string{c.Name}
			}
			return killed, err
		case <-time.After(2 * time.Second):
		}
		switch {
		case !runs(): // the container's other processes have the usual time
			_, err := e.Change(ctx, false, "stop", c.ID)
			if firstErr := <-ended; firstErr != nil && err != nil {
				return nil, firstErr
			}
			return nil, nil
		case !isSignalled:
			isSignalled = syscall.Kill(pid, signal) == nil
		}
	}
}

// startAlone starts those of some containers that belong to no project, and returns the others. It skips one that is gone.
func (u Manager) startAlone(ctx context.Context, containers []string) (ofProjects []string, err error) {
	ofProjects = slices.DeleteFunc(containers, func(line string) bool {
		engine, id, isAlone := strings.Cut(line, ":")
		if isAlone {
			argv := []string{engine, "start", id}
			if engine != engines.Docker && u.world.Host.Systemd() { // podman's monitor would otherwise end with the backup's service
				argv = append([]string{"systemd-run", "--scope", "--quiet", "--collect"}, argv...)
			}
			_, startErr := u.world.Host.Change(ctx, u.world.Timeout, argv...)
			if !engines.Says(startErr, "no such container") {
				err = errors.Join(err, startErr)
			}
		}
		return isAlone
	})
	return ofProjects, err
}

// A Service describes a service of systemd.
type Service struct {
	Command       string
	CanStartAgain bool // it runs, and a stop does not make systemd forget it
}

// Describe asks systemd about a service.
func (u Manager) Describe(ctx context.Context, unit string) (Service, error) {
	properties, err := systemd.Properties(ctx, u.world.Host, unit, "ExecStart", "Transient", "ActiveState")
	_, command, _ := strings.Cut(properties["ExecStart"], "argv[]=")
	command, _, _ = strings.Cut(command, " ; ")
	return Service{command, properties["Transient"] == "no" && systemd.IsUp(properties["ActiveState"])}, err
}
