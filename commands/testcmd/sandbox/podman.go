// Package sandbox runs a throw-away Debian with systemd in podman, for golem test (docs/design/command-line.md).
//
//   - podman.go checks podman, and runs it.
//   - image.go builds golem's image once from a Debian image, with image.sh.
//   - container.go boots, restarts and removes the container. boot.sh is its first process, and cgroup.go helps root.
//   - packages.go downloads packages into a volume, with download.sh, and offers them to apt, with sources.sh.
//   - units.go finds the units that do not survive the restart.
//   - lease.go removes the containers of killed tests.
//
// The test's container runs in a user namespace. Two helper containers build the image and download packages: they share
// the caller's network, and never see a scroll. No container mounts a path of the caller.
package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"os/user"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// podmanTimeout limits one call of podman, which may download an image or packages.
const podmanTimeout = time.Hour

// firstMappedID is the id of a container's root if podman runs as root. Neither useradd nor systemd assigns such ids.
const firstMappedID = 2_000_000_000

// neededIDs is the number of ids that Debian uses: its user "nobody" is 65534.
const neededIDs = 65535

// Podman is the caller's podman.
type Podman struct {
	local     *host.Host
	userFlags []string // the flags for a user namespace; nil for rootless podman, which always has one
}

type podmanInfo struct {
	Host struct {
		Security   struct{ Rootless bool }
		IDMappings struct{ UIDMap, GIDMap []idRange }
	}
	Version struct{ Version string }
}

type idRange struct{ Size int64 }

// Open checks that podman can run a container in a user namespace. local is the caller's machine.
func Open(ctx context.Context, local *host.Host) (*Podman, error) {
	p := &Podman{local: local}
	out, err := p.run(ctx, "info", "--format", "json")
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, phrases.WithHint("find podman: it is not installed", "sudo apt-get install podman uidmap slirp4netns")
	case err != nil && strings.Contains(err.Error(), "newuidmap"):
		return nil, phrases.WrapWithHint(fmt.Errorf("start podman: %w", err), "sudo apt-get install uidmap; if it is installed, check your ranges in /etc/subuid and /etc/subgid")
	case err != nil:
		return nil, phrases.WrapWithHint(fmt.Errorf("start podman: %w", err), "run podman info, and mend the problem that it names")
	}
	var info podmanInfo
	if err := json.Unmarshal([]byte(out), &info); err != nil {
		return nil, fmt.Errorf("read the output of podman info: %w", err)
	}
	if version := info.Version.Version; isTooOld(version) {
		return nil, phrases.WithHint("start podman: its version is "+version+", and golem test needs 4 or later",
			"run the test on a machine with Debian 12 or later")
	}
	if !info.Host.Security.Rootless {
		idMap := fmt.Sprintf("0:%d:%d", firstMappedID, 1<<16)
		p.userFlags = []string{"--uidmap", idMap, "--gidmap", idMap}
	} else if min(countIDs(info.Host.IDMappings.UIDMap), countIDs(info.Host.IDMappings.GIDMap)) < neededIDs {
		return nil, noRangeError()
	}
	return p, nil
}

// isTooOld reports whether a version of podman lacks flags that golem uses, like rm --time.
func isTooOld(version string) bool {
	major, _, _ := strings.Cut(version, ".")
	return slices.Contains([]string{"1", "2", "3"}, major)
}

func countIDs(ranges []idRange) (count int64) {
	for _, r := range ranges {
		count += r.Size
	}
	return count
}

func noRangeError() error {
	name := "$USER"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	return phrases.WithHint("start podman: "+name+" has no range of 65536 user ids in /etc/subuid and /etc/subgid",
		"add a range that nobody else has there: sudo usermod --add-subuids 1000000-1065535 --add-subgids 1000000-1065535 "+name+" && podman system migrate")
}

// run runs podman, and returns its standard output.
func (p *Podman) run(ctx context.Context, args ...string) (string, error) {
	return p.do(ctx, host.Command{Argv: args})
}

// do runs podman with c.Argv as its arguments. An error has the end of podman's message, without the long command line.
func (p *Podman) do(ctx context.Context, c host.Command) (string, error) {
	const quotedLines = 4
	c.Argv, c.Timeout = append([]string{"podman"}, c.Argv...), podmanTimeout
	c.Unset = []string{"PODMAN_USERNS", "NOTIFY_SOCKET"}
	out, err := p.local.Do(ctx, c)
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		err = failed.Err
		if message := strings.TrimSpace(string(out.Stderr)); message != "" {
			lines := strings.Split(message, "\n")
			err = errors.New(strings.TrimPrefix(strings.Join(lines[max(len(lines)-quotedLines, 0):], "\n"), "Error: "))
		}
	}
	return strings.TrimSpace(string(out.Stdout)), cmp.Or(ctx.Err(), err)
}

// commonFlags returns the flags that all containers share. They override the user's containers.conf.
func commonFlags(name string) []string {
	return []string{
		"--name", name, "--pull", "never", "--user", "0:0", "--workdir", "/", "--entrypoint", "sh",
		"--pid", "private", "--ipc", "private", "--uts", "private", "--image-volume", "ignore",
	}
}

// remove removes the containers that exist among names. An interrupt does not stop it.
func (p *Podman) remove(ctx context.Context, names ...string) error {
	if _, err := p.run(context.WithoutCancel(ctx), append([]string{"rm", "--force", "--ignore", "--time", "0"}, names...)...); err != nil {
		return fmt.Errorf("remove the container %s: %w", names[0], err)
	}
	return nil
}
