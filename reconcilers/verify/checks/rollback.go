package checks

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/system/systemd"
)

// A Rollback undoes a run that nobody confirms (--confirm-within). It is a service that runs
// golem, a timer that starts the service, and a link that starts it at the next boot.
type Rollback struct {
	Name  string   // of the units, without a suffix
	Argv  []string // the command line of the golem copy that runs the undo
	About string   // names the run in the units' descriptions
	Delay time.Duration
	// AfterBoot leaves out the timer: the service runs the checks after a reboot (--reboot).
	AfterBoot bool
}

const (
	bootWants = systemd.Dir + "/multi-user.target.wants" // holds the link for the next boot
	callTime  = time.Minute                              // limits one command
)

// A NoSystemdError explains why systemd cannot run an automatic rollback on this host.
type NoSystemdError struct{ Why string }

func (e *NoSystemdError) Error() string {
	return "apply --confirm-within: " + e.Why
}

// Hint returns advice for the user.
func (*NoSystemdError) Hint() string {
	return "apply without --confirm-within; golem rollback can undo it by hand"
}

// CanRollBack returns a *NoSystemdError if systemd cannot run an automatic rollback on this host.
func CanRollBack(h *host.Host) error {
	switch {
	case !h.Booted:
		return &NoSystemdError{"this is a file tree, not a running host, so no systemd could roll the run back"}
	case !h.Systemd():
		return &NoSystemdError{"this host does not run systemd, which would have to roll the run back"}
	case h.UID != 0:
		return &NoSystemdError{"only root can have systemd roll the run back"}
	}
	return nil
}

// PrepareCopy gives a copy of golem a program's SELinux label, and returns an error unless systemd then runs the copy. golem
// cannot test that by itself: systemd has other mounts, and another domain. name is that of the Rollback.
func PrepareCopy(ctx context.Context, h *host.Host, name, program string) error {
	if err := selinux.LabelProgram(h, program); err != nil {
		return err
	}
	unit := name + "-test.service"
	// Without --wait, systemd-run needs no D-Bus. It still waits for the start of a oneshot service, which is all of its work.
	_, err := h.Query(ctx, 2*callTime, "systemd-run", "--quiet", "--collect", "--unit="+unit, "--description=Test golem's copy for a rollback",
		"--property=Type=oneshot", "--property=DefaultDependencies=no", "--property=TimeoutStartSec="+callTime.String(), "--", program, "version")
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Code > 0 && failed.Message == "" {
		err = fmt.Errorf("%s failed", unit)
	}
	return phrases.WrapWithHint(fmt.Errorf("systemd cannot run golem's copy %s: %w", host.Quoted(program), err),
		"let systemd run programs in "+host.Quoted(path.Dir(program))+": look for the mount option noexec, and for denials of SELinux "+
			"or fapolicyd; journalctl -u "+unit+" has the cause")
}

// Arm installs a Rollback. From then on, systemd undoes the run after the delay or at the next boot, even if golem dies.
func Arm(ctx context.Context, h *host.Host, r Rollback) error {
	what := "set up the rollback"
	if r.AfterBoot {
		what = "set up the checks after the reboot"
	}
	if err := PrepareCopy(ctx, h, r.Name, r.Argv[0]); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	service, timer := r.Name+".service", r.Name+".timer"
	err := systemd.WriteFile(h, systemd.Dir+"/"+service, r.serviceText())
	if err == nil && !r.AfterBoot {
		err = systemd.WriteFile(h, systemd.Dir+"/"+timer, r.timerText())
	}
	if err == nil {
		err = systemd.RestoreLink(h, bootLink(h, r.Name), nil)
	}
	if err == nil {
		err = systemctl(ctx, h, "daemon-reload")
	}
	if err == nil && !r.AfterBoot {
		if err = systemctl(ctx, h, "restart", "--", timer); err == nil {
			err = armed(ctx, h, timer)
		}
	}
	if err == nil {
		err = h.Sync()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// armed returns an error unless the timer is running. systemctl may report success although it is not.
func armed(ctx context.Context, h *host.Host, timer string) error {
	found, err := systemd.Show(ctx, h, []string{timer})
	if err != nil {
		return err
	}
	if u := found[0]; !u.Running() {
		return fmt.Errorf("%s is %s after it was started", timer, u.Active)
	}
	return nil
}

// Disarm cancels the named automatic rollback, if it exists, and removes its units. If the last argument is true, it also
// stops the rollback's service. A caller inside that service must pass false, or it would stop itself.
func Disarm(ctx context.Context, h *host.Host, name string, waiting bool) error {
	if err := disarm(ctx, h, name, waiting); err != nil {
		return fmt.Errorf("disarm the return: %w", err)
	}
	return nil
}

func disarm(ctx context.Context, h *host.Host, name string, waiting bool) error {
	service, timer := name+".service", name+".timer"
	found, err := systemd.Show(ctx, h, []string{timer, service})
	if err != nil {
		return err
	}
	stop := []string{"stop", "--"}
	if found[0].Known() {
		stop = append(stop, timer)
	}
	if waiting && found[1].Known() {
		stop = append(stop, service)
	}
	if len(stop) > 2 {
		if err := systemctl(ctx, h, stop...); err != nil {
			return err
		}
	}
	if err := systemd.RemoveLink(h, bootLink(h, name)); err != nil {
		return err
	}
	if err := systemd.RemoveEmptyDir(h, bootWants); err != nil {
		return err
	}
	for _, file := range []string{timer, service} {
		if err := systemd.RemoveFile(h, systemd.Dir+"/"+file); err != nil {
			return err
		}
	}
	if err := systemctl(ctx, h, "daemon-reload"); err != nil {
		return err
	}
	for i, id := range []string{timer, service} {
		if found[i].Active == "failed" || (waiting && found[i].Known()) {
			// A service that is stopped before it is done counts as failed.
			if err := systemctl(ctx, h, "reset-failed", "--", id); err != nil && !strings.Contains(err.Error(), "not loaded") {
				return err
			}
		}
	}
	h.UnitFilesChanged = false
	return nil
}

// bootLink is the link that starts the service at the next boot.
func bootLink(h *host.Host, name string) systemd.Link {
	return systemd.Link{Path: bootWants + "/" + name + ".service", Node: host.Node{
		Type: host.Link, Mode: 0o777, UID: h.UID, GID: h.GID, Target: host.Bytes(systemd.Dir + "/" + name + ".service"),
	}}
}

// systemctl runs a systemctl command that changes the host. Cancelling ctx does not interrupt the command.
func systemctl(ctx context.Context, h *host.Host, args ...string) error {
	return systemd.System.ChangeHost(ctx, h, callTime, args...)
}

// serviceText returns the unit file of the rollback's service.
func (r Rollback) serviceText() string {
	if r.AfterBoot {
		return r.afterBootText()
	}
	return "# Made by golem apply --confirm-within; golem confirm removes it.\n" +
		"[Unit]\nDescription=Roll back " + systemd.Literal(r.About) + ", which nobody confirmed\n" +
		r.orderText() + "[Service]\nType=oneshot\nExecStart=" + systemd.CommandLine(r.Argv) + "\nTimeoutStartSec=infinity\n" + serviceEnd
}

const serviceEnd = "Restart=on-failure\nRestartSec=15s\n\n[Install]\nWantedBy=multi-user.target\n"

// orderText returns the dependencies in the [Unit] section. No unit waits for the service, so it can start and stop any unit
// during a boot.
func (r Rollback) orderText() string {
	return "DefaultDependencies=no\nAfter=sysinit.target local-fs.target basic.target\n" +
		"RequiresMountsFor=" + systemd.Quote(r.Argv[0]) + "\nConditionFileIsExecutable=" + systemd.Literal(r.Argv[0]) + "\n" +
		"Conflicts=shutdown.target\nBefore=shutdown.target\nStartLimitIntervalSec=0\n\n"
}

func (r Rollback) timerText() string {
	return "# Made by golem apply --confirm-within; golem confirm removes it.\n" +
		"[Unit]\nDescription=Roll back " + systemd.Literal(r.About) + " unless somebody confirms it\n\n" +
		fmt.Sprintf("[Timer]\nOnActiveSec=%dms\nAccuracySec=100ms\n", r.Delay.Milliseconds())
}

// Uptime is the time since the machine started, including sleep. Setting the clock does not
// change it.
func Uptime(h *host.Host) time.Duration {
	if h.Clock != nil {
		return h.Clock()
	}
	var ts unix.Timespec
	if err := unix.ClockGettime(linux.CLOCK_BOOTTIME, &ts); err != nil {
		return 0
	}
	return time.Duration(ts.Nano())
}
