// Package engines calls docker and podman, which accept the same commands. The kinds container, network and compose, the
// image store and the backup all use it.
package engines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// Docker is the name of docker's program, and DockerUnit that of its daemon's unit.
const (
	Docker     = "docker"
	DockerUnit = "docker.service"
)

// An Engine is docker or podman on one host.
type Engine struct {
	Host    *host.Host
	Name    string        // "docker" or "podman"
	Timeout time.Duration // of one change
}

// Query runs a command that only reads, and returns its standard output.
func (e Engine) Query(ctx context.Context, args ...string) (string, error) {
	out, err := e.Host.Query(ctx, host.QueryTimeout, append([]string{e.Name}, args...)...)
	return string(out.Stdout), err
}

// Change runs a command that changes the host, and returns its standard output. With isSecret, errors hide the arguments.
func (e Engine) Change(ctx context.Context, isSecret bool, args ...string) (string, error) {
	out, err := e.Host.Do(ctx, host.Command{Argv: append([]string{e.Name}, args...), Changes: true, Secret: isSecret, Timeout: e.Timeout})
	return string(out.Stdout), err
}

// LogTail returns the end of a container's log. If the engine cannot read the log, the text is the engine's own message.
func (e Engine) LogTail(ctx context.Context, id string) (string, error) {
	argv := []string{e.Name, "logs", fmt.Sprintf("--tail=%d", host.MaxDiagnosticLines)}
	if e.Name != Docker {
		argv = append(argv, "--log-level=error") // podman's own warnings would pass for the container's last lines
	}
	out, err := e.Host.Query(ctx, host.QueryTimeout, append(argv, id)...)
	return string(out.Stdout) + string(out.Stderr), err
}

// Daemon reports whether the engine is a unit of systemd, and whether that unit is stopped. Ask this first, because any query
// would start docker through its socket.
func (e Engine) Daemon(ctx context.Context) (hasUnit, isStopped bool, _ error) {
	if e.Name != Docker || !e.Host.Systemd() || os.Getenv("DOCKER_HOST") != "" {
		return false, false, nil
	}
	unit, err := systemd.Properties(ctx, e.Host, DockerUnit, "LoadState", "ActiveState")
	hasUnit = unit["LoadState"] == "loaded"
	return hasUnit, hasUnit && slices.Contains([]string{"inactive", "failed"}, unit["ActiveState"]), err
}

// Says reports whether an engine has failed with a message that contains any of some lower-case phrases.
func Says(err error, phrases ...string) bool {
	failed, ok := errors.AsType[*host.CommandError](err)
	return ok && slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(strings.ToLower(failed.Message), phrase) })
}
