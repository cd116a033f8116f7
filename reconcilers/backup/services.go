package backup

import (
	"context"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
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
	var targets []string
	for _, d := range p.job.downloads() {
		targets = append(targets, d.target)
	}
	others, writers, err := p.users.find(ctx, targets, p.excluded.hasTree)
	if err != nil {
		return err
	}
	for _, process := range writers {
		p.out.sayf("Restart %s (process %d): it has files of %s open, and would go on with the earlier ones.", host.Quoted(process.Name), process.PID, p.job.name)
	}
	for _, unit := range others {
		p.out.sayf("%s uses these files, so it stops meanwhile.", unit)
	}
	return p.stopper.stop(ctx, others)
}

// fileUsers finds the programs that use some directories.
type fileUsers struct {
	host  *host.Host
	units unitManager
}

// find returns the services that write below some paths, or whose main process lives there or owns one. It also returns the
// processes that write there, and that golem cannot stop. ignores may be nil.
func (u fileUsers) find(ctx context.Context, tops []string, ignores func(path string) bool) (services []string, writers []passwd.Process, err error) {
	own := systemd.System.OwnService(u.host)
	isInside := func(file string) bool {
		isBelow := file != "" && changeset.Within(file, tops...)
		return isBelow && (ignores == nil || !ignores(file))
	}
	for _, process := range passwd.Processes(u.host) {
		entry := proc.Of(process.PID)
		writes := slices.ContainsFunc(entry.Descriptors(0), func(d proc.Descriptor) bool { return isInside(d.Target) && d.IsWritable() })
		canStop := process.Unit != "" && process.Unit != own && !hostingService().MatchString(process.Unit)
		switch {
		case writes && canStop:
			services = append(services, process.Unit)
		case writes:
			writers = append(writers, process)
		case canStop && (isInside(entry.Link("cwd")) || ownsAny(process, tops)):
			pid, err := u.units.MainPID(ctx, process.Unit)
			if err != nil {
				return nil, nil, err
			}
			if pid == strconv.Itoa(process.PID) {
				services = append(services, process.Unit)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(services))), writers, nil
}

// ownsAny reports whether a process runs as a server's own account, like redis, that owns one of some paths.
func ownsAny(process passwd.Process, tops []string) bool {
	return slices.ContainsFunc(tops, func(top string) bool {
		var st unix.Stat_t
		isOfServer := unix.Lstat(top, &st) == nil && st.Uid >= firstServerID && st.Uid < firstOrdinaryID
		return isOfServer && slices.Contains(process.IDs, passwd.ID{Number: int(st.Uid)})
	})
}
