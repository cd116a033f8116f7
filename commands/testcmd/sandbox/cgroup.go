package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// delegateCgroup gives the container's control group to the container's root, before systemd starts. Only root's podman
// needs this step: runc leaves the group to the machine's root, whom the user namespace does not map.
func (c *Container) delegateCgroup(ctx context.Context) error {
	if _, err := c.podman.run(ctx, "init", c.Name); err != nil {
		return err
	}
	out, err := c.podman.run(ctx, "container", "inspect", "--format", "{{.State.Pid}} {{.Id}}", c.Name)
	if err != nil {
		return err
	}
	pid, id, _ := strings.Cut(out, " ")
	memberships, err := os.ReadFile(filepath.Join("/proc", pid, "cgroup"))
	if err != nil {
		return fmt.Errorf("find its control group: %w", err)
	}
	for _, dir := range systemdCgroups(string(memberships), id) {
		for _, name := range []string{".", "tasks", "cgroup.procs", "cgroup.threads", "cgroup.subtree_control"} {
			if err := os.Chown(filepath.Join(dir, name), firstMappedID, firstMappedID); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("delegate its control group: %w", err)
			}
		}
	}
	return nil
}

// systemdCgroups returns the possible directories of a container's own groups in the hierarchies that systemd manages.
// memberships is the content of /proc/PID/cgroup.
func systemdCgroups(memberships, containerID string) (dirs []string) {
	mountPoints := map[string][]string{"name=systemd": {"/sys/fs/cgroup/systemd"}, "": {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}}
	for line := range strings.SplitSeq(memberships, "\n") {
		fields := strings.SplitN(line, ":", 3)
		if len(fields) < 3 || !strings.Contains(fields[2], "libpod-"+containerID) {
			continue
		}
		for _, mountPoint := range mountPoints[fields[1]] {
			dirs = append(dirs, filepath.Join(mountPoint, fields[2]))
		}
	}
	return dirs
}
