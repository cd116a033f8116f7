package rpm

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	namesTheKind = "Declare packages with the kind dnf instead"
	isNotUndone  = "stays, because rpm's database has changed again since"
)

// captured declares a command that golem runs in a copy of the host, or, with `"live"`, watches.
func captured(name, line, capture string) string {
	return fmt.Sprintf("command %q {\n  run = [\"sh\", \"-ec\", %q]\n  capture = %s\n}\n", name, line, capture)
}

// install leaves exactly the given toys installed.
func install(m *machine.Machine, toys ...string) {
	m.T.Helper()
	m.Sh(`toys=$(rpm -qa 'shop*' oldtool epochy slow); [ -z "$toys" ] || rpm -e $toys; rm -rf /etc/shop /var/lib/shop`)
	if len(toys) > 0 {
		m.Must(append([]string{"dnf", "-qy", "install", "--setopt=install_weak_deps=false"}, toys...)...)
	}
}

// hasShop wants rpm and the disk to agree on a version of shop.
func hasShop(m *machine.Machine, version string) {
	m.T.Helper()
	if got := m.Must("rpm", "-q", "--qf", "%{VERSION}", "shop"); got != version {
		m.T.Errorf("rpm lists shop %s, want %s", got, version)
	}
	m.Must("rpm", "--verify", "shop", "shop-libs")
}

// holdsLock takes rpm's lock, and installs its argument once /run/slow is gone.
const holdsLock = `import fcntl, os, subprocess, sys, time
lock = open("/var/lib/rpm/.rpm.lock", "w"); fcntl.lockf(lock, fcntl.LOCK_EX); open("/run/slow", "w")
while os.path.exists("/run/slow"): time.sleep(0.05)
subprocess.run(["rpm", "-U", "--define", "_rpmlock_path /dev/shm/rpm.lock", sys.argv[1]], check=True)`

// besideRPM runs golem, has rpm install a toy while golem waits for rpm's lock, and returns golem's output.
func besideRPM(m *machine.Machine, toy string, args []string) string {
	m.T.Helper()
	holder := m.Start("python3", "-c", holdsLock, "/srv/rpms/"+toy+".rpm")
	m.Until("rpm's lock is held", func() bool { return m.Exists("/run/slow") })
	golem := m.Start(append([]string{"golem"}, args...)...)
	m.Until("golem waits for the lock", func() bool {
		return m.Run("sh", "-c", "ls -l /proc/$(pgrep -ox golem)/fd | grep -q rpm.lock").Code == 0
	})
	m.Must("rm", "/run/slow")
	m.Check(holder.Wait())
	err := golem.Wait()
	return fmt.Sprint(golem.Stdout, golem.Stderr, err)
}

func TestACapturedCommandLeavesRpmAndTheDiskInAgreementOnEitherHost(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testCapturedCommands)
}

func testCapturedCommands(_ *testing.T, m *machine.Machine) {
	install(m, "shop-1.0")

	for name, capture := range map[string]string{"InACopy": "true", "Live": `"live"`} {
		step(m, "ItIsUndoneUntilTheNextTransaction"+name, func(t *testing.T, m *machine.Machine) {
			install(m, "shop-1.0")
			before := m.Print()
			m.Declare(hurried + captured("up", "dnf -qy upgrade shop", capture))
			harness.SaysAll(t, m.Apply().Stdout, "Warning: command:up: This command changes rpm's database", namesTheKind)
			hasShop(m, "2.0")
			m.Must("dnf", "-q", "list", "installed") // a query is no change
			m.Settled()
			m.Destroy()
			m.Same("after destroy", before)

			m.Apply()
			m.Must("rpm", "-U", "/srv/rpms/oldtool-1.0.rpm")
			before = m.Print()
			harness.SaysAll(t, m.Plan("--destroy"), "Cannot be undone", isNotUndone)
			m.Destroy()
			m.Same("after the second destroy", before)
			hasShop(m, "2.0")
		})
	}

	step(m, "ThePlanOfATryWarnsAndAQueryDoesNot", func(t *testing.T, m *machine.Machine) {
		install(m)
		if out := m.Try("ask", "rpm -qa >/etc/asked; dnf -q list installed").Stdout; strings.Contains(out, "kind dnf") {
			t.Errorf("a query gets the warning:\n%s", out)
		}
		if out := m.Try("add", "dnf -qy install oldtool").Stdout; strings.Count(strings.Join(strings.Fields(out), " "), namesTheKind) != 1 {
			t.Errorf("the warning does not come once:\n%s", out)
		}
		m.Untry("ask")
		if m.Exists("/etc/asked") {
			t.Error("a transaction has kept a query from being undone")
		}
		m.Untry("add")
	})

	step(m, "TwoCommandsAreUndoneInTurn", func(t *testing.T, m *machine.Machine) {
		before := m.Print()
		m.Declare(hurried + captured("a", "dnf -qy install oldtool-1.0 --setopt=obsoletes=false", "true") + captured("b", "dnf -qy install epochy", "true"))
		m.Apply()
		if plan := m.Plan("--destroy"); strings.Contains(plan, "Cannot be undone") {
			t.Errorf("the plan gives a command up:\n%s", plan)
		}
		m.Destroy()
		m.Same("after destroy", before)
	})

	step(m, "NoRepairAndNoLaterVersionReachesBehindATransaction", func(t *testing.T, m *machine.Machine) {
		m.Declare(hurried + captured("a", "rpm -i /srv/rpms/epochy-2.0.rpm", "true"))
		m.Apply()
		m.Must("rpm", "-U", "/srv/rpms/epochy-1.0.rpm") // this removes the command's file
		m.Settled()
		before := m.Print()
		m.Declare(hurried + captured("a", "rpm -i /srv/rpms/oldtool-1.0.rpm", "true"))
		harness.Says(t, m.Apply().Stdout, isNotUndone)
		m.Destroy()
		m.Same("after destroy", before)
	})

	step(m, "AFailedLeafDoesNotUndoItBehindATransaction", func(t *testing.T, m *machine.Machine) {
		install(m, "shop-1.0")
		m.Declare(hurried + captured("up", "dnf -qy upgrade shop", "true") +
			"command \"other\" {\n  run = [\"sh\", \"-c\", \"rpm -U /srv/rpms/oldtool-1.0.rpm; false\"]\n  undo = [\"true\"]\n}\n")
		harness.Says(t, m.ApplyFails(3), isNotUndone)
		hasShop(m, "2.0")
	})

	step(m, "ARollbackRestoresNoDatabaseFromBeforeATransaction", func(t *testing.T, m *machine.Machine) {
		install(m)
		for _, version := range []string{"1.0", "2.0"} {
			m.Declare(hurried + captured("a", "dnf -qy install shop-"+version, "true"))
			m.Apply()
		}
		m.Must("rpm", "-U", "/srv/rpms/oldtool-1.0.rpm")
		harness.Says(t, said(m, 0, "rollback", "--auto-approve", "--name", "web"), "runs sh -ec")
		hasShop(m, "1.0")
		m.Must("rpm", "--verify", "oldtool")
	})

	step(m, "ItAndItsUndoWaitForRpmsLockAndLookAgain", func(t *testing.T, m *machine.Machine) {
		install(m, "shop-1.0")
		m.Declare(hurried + captured("up", "dnf -qy upgrade shop", "true"))
		harness.Says(t, besideRPM(m, "epochy-1.0", machine.ApplySite), "was changed since the command started")
		hasShop(m, "1.0")
		m.Apply()
		harness.Says(t, besideRPM(m, "oldtool-1.0", machine.DestroySite), isNotUndone)
		hasShop(m, "2.0")
	})

	step(m, "SomeDirectoriesCannotHoldATransaction", func(t *testing.T, m *machine.Machine) {
		m.Declare(hurried + captured("a", "rpm -i /srv/rpms/slow-1.0.rpm", `["/usr"]`))
		harness.Says(t, m.ApplyFails(1), "it changes the packages of this host")
	})
}

func TestAnOriginalFollowsItsRPM(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testOriginals)
}

func testOriginals(t *testing.T, m *machine.Machine) {
	const mine = `file "shipped" {
  for_each = toset(["/etc/shop/defaults.conf", "/etc/shop/shop.conf", "/usr/share/shop/lib"])
  path     = each.key
  content  = "mine\n"
}`
	m.Declare(mine)

	for name, appliesAgain := range map[string]bool{"AtOnce": false, "AfterARepair": true} {
		step(m, "TheNewVersionsFileComesBack"+name, func(t *testing.T, m *machine.Machine) {
			install(m, "shop-1.0")
			m.Apply()
			m.Must("dnf", "-qy", "upgrade", "shop")
			if appliesAgain {
				plan := m.Apply().Stdout
				harness.Says(t, plan, "replaced by shop 2.0-1.el9")
				if strings.Contains(plan, "by hand") {
					t.Errorf("the plan blames a person:\n%s", plan)
				}
				m.Settled()
			}
			harness.Says(t, m.Destroy().Stdout, "the file of shop 2.0-1.el9 takes its place")
			hasShop(m, "2.0")
			if m.Exists("/etc/shop/shop.conf.rpmnew") {
				t.Error("the .rpmnew stays")
			}
		})
	}

	step(m, "AnEditedOriginalStaysBesideTheRpmnew", func(t *testing.T, m *machine.Machine) {
		install(m, "shop-1.0")
		m.Write("/etc/shop/shop.conf", "edited\n")
		m.Apply()
		m.Must("dnf", "-qy", "upgrade", "shop")
		harness.Says(t, m.Destroy().Stdout, "stays beside it, in /etc/shop/shop.conf.rpmnew")
		m.Holds("/etc/shop/shop.conf", "edited\n")
	})

	step(m, "NoWarningAdvisesDroppingTheFileOfAPackageThatReturns", func(t *testing.T, m *machine.Machine) {
		install(m, "shop-1.0")
		m.Declare(`dnf "all" { name = ["shop", "shop-libs"] }` + "\n" + mine)
		m.Apply()
		m.Must("dnf", "-qy", "remove", "shop")
		harness.Hides(t, "remove the glyph from the scroll", m.Apply().Stdout)
		m.Holds("/etc/shop/shop.conf", "mine\n")
		m.Destroy()
		m.Declare(mine)
	})

	step(m, "NothingComesBackOfARemovedPackage", func(t *testing.T, m *machine.Machine) {
		install(m, "shop-1.0")
		m.Apply()
		m.Must("dnf", "-qy", "remove", "shop")
		harness.Says(t, m.Destroy().Stdout, "shop is no longer installed")
		if m.Exists("/etc/shop/shop.conf") {
			t.Error("shop.conf is back")
		}
	})
}
