package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/passwd"
	"golem/reconcilers/internal/undo/changeset"
	"golem/scrolls/pattern"
)

// A server that runs during its restore keeps the earlier data, and may write it back. A package starts its server at once,
// so a restore stops such services even if the item does not name them.

// hostingService matches the services that run other people's programs. A restore never stops them.
var hostingService = pattern.Of(`^(ssh|sshd|cron|atd|user|getty|serial-getty|docker|containerd|podman|golem-.*|systemd-.*)(@.*)?\.service$`)

// stopServices stops the item's units, and then the other services that use its files.
func (p *placer) stopServices(ctx context.Context) error {
	if err := p.stopper.stop(ctx, slices.Concat(p.item.lines["unit"], p.item.lines["stop"])); err != nil {
		return err
	}
	others, err := p.servicesUsingTargets(ctx)
	if err != nil {
		return err
	}
	for _, unit := range slices.Compact(slices.Sorted(slices.Values(others))) {
		p.out.sayf("%s uses these files, so it stops meanwhile.", unit)
	}
	return p.stopper.stop(ctx, others)
}

// servicesUsingTargets returns the services that write to the job's targets, or whose main process lives there or owns one.
// It warns of any other process that writes there.
func (p *placer) servicesUsingTargets(ctx context.Context) (services []string, err error) {
	own, downloads := host.ServiceOf("/proc/self/cgroup"), p.job.downloads()
	leadsToTarget := func(link string) bool {
		file, err := os.Readlink(link)
		return err == nil && slices.ContainsFunc(downloads, func(d download) bool { return changeset.Within(file, d.target) })
	}
	for _, process := range passwd.Processes(p.host) {
		writes := slices.ContainsFunc(writtenDescriptors(process.PID), leadsToTarget)
		canStop := process.Unit != "" && process.Unit != own && !hostingService().MatchString(process.Unit)
		switch {
		case writes && canStop:
			services = append(services, process.Unit)
		case writes:
			p.out.sayf("Restart %s (process %d): it has files of %s open, and would go on with the earlier ones.", host.Quoted(process.Name), process.PID, p.job.name)
		case canStop && (leadsToTarget(fmt.Sprintf("/proc/%d/cwd", process.PID)) || ownsTarget(process, downloads)):
			pid, err := p.stopper.units.mainPID(ctx, process.Unit)
			if err != nil {
				return nil, err
			}
			if pid == strconv.Itoa(process.PID) {
				services = append(services, process.Unit)
			}
		}
	}
	return services, nil
}

// writtenDescriptors lists the links in /proc for the files that a process has open for writing.
func writtenDescriptors(pid int) []string {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	return slices.DeleteFunc(links, func(link string) bool {
		info, err := os.Lstat(link)
		return err != nil || info.Mode()&0o200 == 0
	})
}

// ownsTarget reports whether a process runs as a server's own account, like redis, that owns a target.
func ownsTarget(process passwd.Process, downloads []download) bool {
	return slices.ContainsFunc(downloads, func(d download) bool {
		var st unix.Stat_t
		isOfServer := unix.Lstat(d.target, &st) == nil && st.Uid >= firstServerID && st.Uid < firstOrdinaryID
		return isOfServer && slices.Contains(process.IDs, passwd.ID{Number: int(st.Uid)})
	})
}
