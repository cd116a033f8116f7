package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
)

// An upgrade and its planned rollback, in memory.

// serverPackage is one version of a server. Each version has another program, configuration and generated file, and a file of its own.
func serverPackage(name, version string, more ...string) *fake.Package {
	p := applytest.Pkg(name, version, more...)
	p.Ships = map[string]string{"/usr/bin/server": "program " + version, "/usr/share/server/" + version + "/notes": version}
	p.Conffiles = map[string]string{"/etc/server.conf": "format " + version + "\n"}
	p.Postinst = "echo " + version + " > /etc/server.generated\nadd-line /etc/shells /bin/server" + version + "\n"
	return p
}

// upgradableHost has version 6 of a server. Version 7 brings one package, and removes another.
func upgradableHost(t *testing.T, server string) *applytest.UpgradeHost {
	t.Helper()
	rival, library := applytest.Pkg("rival", "1"), applytest.Pkg("library", "1")
	rival.Ships, library.Ships = map[string]string{"/usr/bin/rival": "rival"}, map[string]string{"/usr/lib/library.so": "library"}
	h := applytest.NewUpgradeHost(t, []*fake.Package{serverPackage(server, "6"), rival},
		[]*fake.Package{serverPackage(server, "7", "depends library", "conflicts rival"), library})
	if err := os.Chmod(h.RootDir+"/usr/bin/rival", 0o750); err != nil {
		t.Fatal(err)
	}
	return h
}

// mustBeClean fails unless the journal is whole, owes nothing, and keeps no log.
func mustBeClean(t *testing.T, h *applytest.UpgradeHost) {
	t.Helper()
	if r, err := h.Recover(); r != nil || err != nil {
		t.Fatalf("recovery still has work: %+v, %v", r, err)
	}
	if logs := h.Logs(); len(logs) > 0 {
		t.Errorf("no undo needs %v", logs)
	}
	h.CheckJournal(t)
}

func TestUpgradesAreRolledBackExactlyAndNewestFirst(t *testing.T) {
	t.Parallel()
	h := upgradableHost(t, "server")
	at6 := h.Print()
	applytest.Says(t, applytest.Changes(h.MustEnact(applytest.Upgrade())), "install apt:library", "remove apt:rival", "replace apt:server")
	h.Content(t, "/usr/bin/server", "program 7")
	h.Content(t, "/usr/bin/rival", "")
	if again := h.MustEnact(applytest.Upgrade()); !again.Plan.Empty() {
		t.Errorf("a second upgrade finds something to do: %s", applytest.Changes(again))
	}
	at7 := h.Print()
	h.Machine.Next = []*fake.Package{serverPackage("server", "8")}
	h.MustEnact(applytest.Upgrade())
	h.Content(t, "/usr/bin/server", "program 8")

	h.Machine.Unreachable = true
	h.MustEnact(h.RollbackUpgrade())
	h.Same("after the first rollback", at7)
	applytest.Says(t, applytest.Changes(h.MustEnact(h.RollbackUpgrade())), "remove apt:library", "install apt:rival", "replace apt:server")
	h.Same("after the second rollback", at6)
	mustBeClean(t, h)
}

func TestTheRollbackOfAnUpgradeLosesNothingThatCameSince(t *testing.T) {
	t.Parallel()
	h := upgradableHost(t, "server")
	h.Machine.Archive[0].Postinst += "echo empty > /var/lib/server/rows\nnew-key /etc/server.key\n"
	h.MustEnact(applytest.Upgrade())
	h.WriteFile(t, "/var/lib/server/rows", "an order\n")
	h.WriteFile(t, "/etc/shells", "/bin/mine\n"+h.ReadFile(t, "/etc/shells"))
	h.WriteFile(t, "/usr/bin/server", "patched by hand")
	h.MustEnact(h.RollbackUpgrade())
	h.Content(t, "/var/lib/server/rows", "an order\n")
	h.Content(t, "/etc/shells", "/bin/mine\n/bin/server6\n")
	h.Content(t, "/usr/bin/server", "program 6")
	h.Content(t, "/etc/server.key", "")
	applytest.Says(t, strings.Join(h.Backups(t), "\n"), "patched by hand", "key 1")
}

func TestAnUpgradeIsRolledBackAfterTheRebootThatItAskedFor(t *testing.T) {
	t.Parallel()
	h := upgradableHost(t, "server")
	h.Machine.Archive[0].Postinst += "echo yes > /run/reboot-required\n"
	found := h.Print()
	mustReboot := func(o apply.Options) {
		t.Helper()
		h.EnactAndReboot(o)
		if r, err := h.FinishReboot(); err != nil || r == nil || r.Outcome != apply.RebootPassed {
			t.Fatalf("the reboot after %s: %+v, %v", o.Run.Command, r, err)
		}
	}
	mustReboot(applytest.Upgrade())
	mustReboot(h.RollbackUpgrade())
	h.Same("after the rollback", found)
	mustBeClean(t, h)
}

// killedAtChange kills a run at its n-th change, and returns that change; "" if the run has fewer. The calls that fill one
// temporary file count as one change, except in a soak.
func killedAtChange(h *applytest.UpgradeHost, n int, run func()) (change string) {
	calm := h.Fault
	defer func() { h.Fault = calm }()
	var lastOp, lastPath string
	h.Fault = func(op, path string) error {
		isSameFile := path != "" && path == lastPath && lastOp != "mkdir" && op != "rename"
		lastOp, lastPath = op, path
		if isSameFile && !steady.Soak.Runs() {
			return nil
		}
		if n--; n == 0 {
			change = op + " " + path
			panic(applytest.Death{At: op})
		}
		return nil
	}
	applytest.Dies(run)
	return change
}

// killEverywhere kills a run at its first change, then at its second, and so on, until the run stands. Before that, recovery has to
// give back the host from before the run. among is part of the name of a change that must be reached.
func killEverywhere(t *testing.T, h *applytest.UpgradeHost, o apply.Options, among string, stands func() bool) {
	t.Helper()
	before := h.Print()
	var changes []string
	for n := 1; ; n++ {
		change := killedAtChange(h, n, func() { h.MustEnact(o) })
		if _, err := h.Recover(); err != nil {
			t.Fatalf("recover from a kill at %s: %v", change, err)
		}
		if change == "" || stands() {
			break
		}
		h.Same("after a kill at "+change, before)
		changes = append(changes, change)
	}
	t.Logf("%s was killed at %d changes", o.Run.Command, len(changes))
	if !slices.ContainsFunc(changes, func(change string) bool { return strings.Contains(change, among) }) {
		t.Errorf("no kill was at %s, only at %q", among, changes)
	}
}

func TestAnUpgradeAndItsRollbackSurviveAKillAtEveryStep(t *testing.T) {
	t.Parallel()
	h := upgradableHost(t, "server")
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/etc/motd", "the journal exists\n")))
	found := h.Print()
	isUpgraded := func() bool { return len(h.Upgrades()) > 0 }
	killEverywhere(t, h, applytest.Upgrade(), "dpkg end", isUpgraded)
	h.Content(t, "/usr/bin/server", "program 7")
	killEverywhere(t, h, h.RollbackUpgrade(), "/var/lib/dpkg/status", func() bool { return !isUpgraded() })
	h.Same("after the rollback", found)
	mustBeClean(t, h)
}

func TestTheRecoveryOfAnUpgradeSurvivesAKillAtEveryStep(t *testing.T) {
	t.Parallel()
	h := upgradableHost(t, "server")
	found := h.Print()
	h.Fault = func(op, _ string) error {
		if op == "dpkg end" {
			panic(applytest.Death{At: op})
		}
		return nil
	}
	mustRecover := func() {
		if _, err := h.Recover(); err != nil {
			t.Fatal(err)
		}
	}
	for n := 1; ; n++ {
		if !applytest.Dies(func() { h.MustEnact(applytest.Upgrade()) }) {
			t.Fatal("the upgrade was not killed")
		}
		change := killedAtChange(h, n, mustRecover)
		mustRecover()
		h.Same("after a kill of the recovery at "+change, found)
		if change == "" {
			t.Logf("the recovery was killed at %d changes", n-1)
			break
		}
	}
	mustBeClean(t, h)
}

func TestOnlyARealInterruptLetsAnUnattendedRunRepeatAnUpgrade(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		failure error
		repeats bool
	}{
		"a service logs the words of an interrupt": {errors.New("server: context canceled"), false},
		"an interrupt": {context.Canceled, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := doomedUpgrade(t, "server")
			d.options.Unattended = true
			hasFailed := false
			d.Fault = func(op, command string) error {
				if aptRan := op == "ran" && strings.HasPrefix(command, "apt-get"); aptRan && d.stands() && !hasFailed {
					hasFailed = true
					return c.failure
				}
				return nil
			}
			if r, err := d.Enact(d.options); err != nil || r.Outcome != apply.RolledBack {
				t.Fatalf("the first upgrade ended as %s: %v", r.Outcome, err)
			}
			_, err := d.Enact(d.options)
			if d.stands() != c.repeats {
				t.Fatalf("repeated = %t, want %t: %v", d.stands(), c.repeats, err)
			}
			if !c.repeats {
				applytest.Says(t, fmt.Sprint(err), "does not repeat it")
			}
		})
	}
}
