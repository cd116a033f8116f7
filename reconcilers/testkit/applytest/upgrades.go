package applytest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// An UpgradeHost has a fake apt whose changes golem records, a fake systemd, and a simulated clock and reboots.
type UpgradeHost struct {
	*UnitHost
	Machine *fake.Machine
	// IsWell decides whether the check CommandCheck("probe") passes.
	IsWell func() bool
	// Fault is called before each change to the host or the journal, and before each part of dpkg's work.
	Fault func(op, path string) error

	mu     sync.Mutex // checks may run concurrently
	boots  int
	uptime time.Duration
}

// NewUpgradeHost returns a host that has the first list of packages installed. Its apt repository offers only the
// second list.
func NewUpgradeHost(t *testing.T, old, archive []*fake.Package) *UpgradeHost {
	t.Helper()
	packages := AptHost(t, archive)
	packages.Watched = true
	arrangeApt := packages.Arrange
	h := &UpgradeHost{
		UnitHost: UnitHostAt(packages.TempHost), Machine: packages.Machine,
		IsWell: func() bool { return true }, Fault: func(string, string) error { return nil },
	}
	h.T, h.State = t, ""
	h.Machine.Near, h.Machine.Step = true, func(what string) error { return h.fault("dpkg "+what, "") }
	for _, p := range old {
		h.Machine.Install(p, false)
	}
	err := errors.Join(h.Boot(), h.Machine.Save(), os.WriteFile(h.program(), []byte("golem"), 0o755))
	for _, dir := range []string{"/etc/systemd/system", "/var/lib/dpkg/updates"} {
		err = errors.Join(err, os.MkdirAll(h.RootDir+dir, 0o755))
	}
	must(t, err)
	h.Arrange = func(opened *host.Host) {
		arrangeApt(opened)
		h.arrange(opened)
	}
	return h
}

func (h *UpgradeHost) program() string { return filepath.Join(h.Dir, "golem") }

// fault calls the current Fault, which a test may replace during a run.
func (h *UpgradeHost) fault(op, path string) error { return h.Fault(op, path) }

// arrange adds a fake systemd, the "probe" command and a simulated clock to a host that has apt.
func (h *UpgradeHost) arrange(opened *host.Host) {
	apt := opened.Exec
	RunBySystemd(opened, h.Systemd)
	systemd := opened.Exec
	opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		switch program := c.Argv[0]; {
		case strings.HasPrefix(program, "apt") || strings.HasPrefix(program, "dpkg"):
			return apt(ctx, c)
		case program == "ldconfig": // the fake host has no libraries to list
			return host.Output{}, nil
		case program != "probe":
			return systemd(ctx, c)
		case h.IsWell():
			return host.Output{}, nil
		}
		return host.Output{}, &host.CommandError{Argv: c.Argv, Code: 1, Err: errors.New("exit status 1")}
	}
	opened.Boot = func() string { return fmt.Sprint("boot-", h.boots) }
	opened.Clock = func() time.Duration { return h.pass(0) }
	opened.Sleep = func(_ context.Context, d time.Duration) error { h.pass(d); return nil }
}

// pass advances the simulated clock, and returns the uptime.
func (h *UpgradeHost) pass(d time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Sleep(d)
	h.uptime += d
	return h.uptime
}

// Upgrade returns the options of golem upgrade --full.
func Upgrade() apply.Options { return upgradeOptions("upgrade", upgrade.Wish{Full: true}) }

// Upgrades returns the upgrades that the journal can roll back, the oldest first.
func (h *UpgradeHost) Upgrades() []upgrade.Record {
	all, err := upgrade.InSnapshot(h.Snapshot(h.T))
	must(h.T, err)
	return all
}

// RollbackUpgrade returns the options of golem rollback --upgrade.
func (h *UpgradeHost) RollbackUpgrade() apply.Options {
	all := h.Upgrades()
	if len(all) == 0 {
		h.T.Fatal("the journal has no upgrade to roll back")
	}
	return upgradeOptions("rollback --upgrade", upgrade.Wish{Back: true, Number: all[len(all)-1].Number})
}

func upgradeOptions(command string, wish upgrade.Wish) apply.Options {
	wish.Kept = scrolls.DefaultUpgrades
	return apply.Options{Scroll: upgrade.Scroll(wish, scrolls.BuiltinPolicy), Lineage: port.UpgradeLineage, Run: state.Run{Command: command}}
}

// Enact runs an apply with the given options and the host's Fault.
func (h *UpgradeHost) Enact(o apply.Options) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), o, h.fault)
}

// MustEnact is like Enact, but fails the test unless every leaf succeeds.
func (h *UpgradeHost) MustEnact(o apply.Options) *apply.Report {
	report, err := h.Enact(o)
	if err != nil || report.Partial() {
		h.T.Fatalf("%s: %v %+v", o.Run.Command, err, Failures(report))
	}
	return report
}

// Recover runs the equivalent of "golem recover".
func (h *UpgradeHost) Recover() (r *apply.Recovered, err error) {
	err = h.On(h.fault, func(o apply.Options) error {
		r, err = apply.Recover(context.Background(), o)
		return err
	})
	return r, err
}

func (h *UpgradeHost) withRebooter(do func(*apply.Rebooter) error) error {
	return h.On(h.fault, func(o apply.Options) error {
		rebooter, err := apply.NewRebooter(o)
		if err != nil {
			return err
		}
		return do(rebooter)
	})
}

// EnactAndReboot applies with --reboot. It simulates a reboot if the host asks for one, or if the trailing arguments
// give a reason. Call FinishReboot afterwards.
func (h *UpgradeHost) EnactAndReboot(o apply.Options, planned ...string) {
	o.Reboots = true
	report := h.MustEnact(o)
	err := h.withRebooter(func(r *apply.Rebooter) error {
		if why, err := r.Note(report, planned); err != nil || len(why) == 0 {
			return err
		}
		return errors.Join(r.Arm(context.Background(), h.program(), "finish-reboot"), h.reboot())
	})
	must(h.T, err)
}

// reboot simulates a reboot: a new boot id and an empty /run. The fake's units keep their state.
func (h *UpgradeHost) reboot() error {
	h.boots, h.uptime = h.boots+1, 0
	return errors.Join(os.RemoveAll(h.RootDir+"/run"), h.Boot())
}

// FinishReboot simulates the systemd unit that resumes golem's run after a reboot. If golem reboots again, it does so twice.
func (h *UpgradeHost) FinishReboot() (result *apply.Reboot, err error) {
	finish := func(r *apply.Rebooter) (err error) {
		result, err = r.Finish(context.Background())
		return err
	}
	err = h.withRebooter(finish)
	if err == nil && result != nil && result.Outcome == apply.RebootingAgain {
		err = errors.Join(h.reboot(), h.withRebooter(finish))
	}
	return result, err
}

// Print returns the fingerprint of all paths, with their times, and of dpkg's packages.
func (h *UpgradeHost) Print() map[string]string {
	prints, err := h.Machine.Print()
	must(h.T, err)
	maps.Copy(prints, h.Fingerprint(h.T, true))
	for _, file := range []string{"/var/lib/dpkg/status", "/var/lib/apt/extended_states"} {
		prints[file], _, _ = strings.Cut(prints[file], " mtime ") // ignore the mtime: the fake apt rewrites these files after each command
	}
	maps.DeleteFunc(prints, func(at, _ string) bool { return strings.HasPrefix(at, "/var/lib/dpkg/lock") })
	return prints
}

// Same fails the test unless the host's fingerprint equals want.
func (h *UpgradeHost) Same(when string, want map[string]string) {
	if diff := Compare(want, h.Print()); diff != "" {
		h.T.Fatalf("%s, the host is not as it was:\n%s", when, diff)
	}
}

// Logs lists the files beside the journal in which golem logs the changes that commands make.
func (h *UpgradeHost) Logs() []string {
	logs, err := filepath.Glob(filepath.Join(h.Dir, "journal", "planroom.db.watched.*"))
	must(h.T, err)
	return logs
}
