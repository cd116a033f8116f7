package container

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"golem/reconcilers/host"
)

// A release is an engine's major and minor version.
type release struct{ major, minor int }

func (r release) before(major, minor int) bool {
	return r.major < major || (r.major == major && r.minor < minor)
}

// oldest are the oldest supported engine versions, which Debian 11 ships.
var oldest = map[string]release{"podman": {3, 0}, "docker": {20, 10}}

// version returns the engine's version, cached for the run. With docker, it fails if the daemon is not running.
func (e engine) version(ctx context.Context) (release, error) {
	type answer struct{ known *release }
	kept := host.Remember(&e.w.Host.Cache, "version:"+e.name, func() *answer { return &answer{} })
	if kept.known != nil {
		return *kept.known, nil
	}
	out, err := e.askOnce(ctx, "version", "--format", "{{.Client.Version}}")
	r, ok := parseRelease(out)
	if err == nil && !ok {
		err = fmt.Errorf("ask %s for its version: it answered %q", e.name, strings.TrimSpace(out))
	}
	if err != nil {
		return r, e.unavailable(ctx, err)
	}
	kept.known = &r
	return r, nil
}

// parseRelease reads a version like "20.10.24+dfsg1" or "5.4.2".
func parseRelease(text string) (release, bool) {
	major, rest, _ := strings.Cut(strings.TrimSpace(text), ".")
	minor, _, _ := strings.Cut(rest, ".")
	a, err := strconv.Atoi(major)
	b, merr := strconv.Atoi(minor)
	return release{a, b}, err == nil && merr == nil
}

// checkVersion refuses an engine that is older than golem supports.
func (e engine) checkVersion(ctx context.Context) error {
	r, err := e.version(ctx)
	if e.isEmpty(err) {
		return nil
	}
	if least := oldest[e.name]; err == nil && r.before(least.major, least.minor) {
		return refuse("", "Engine is too old", "%s %d.%d is on this host, and golem needs %d.%d or a later one", e.name, r.major, r.minor, least.major, least.minor)
	}
	return err
}

// setsRestart reports whether the engine can change an existing container's restart policy. podman can since 5.1.
func (e engine) setsRestart(ctx context.Context) (bool, error) {
	r, err := e.version(ctx)
	return e.name != "podman" || !r.before(5, 1), err
}
