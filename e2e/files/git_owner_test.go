package files

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestACheckoutThatADirectoryGivesToAUser(t *testing.T) {
	t.Parallel()
	rule := func(name string, test func(*testing.T, *machine.Machine)) machine.Rule {
		return machine.Rule{Name: name, Test: func(t *testing.T, m *machine.Machine) {
			m.Sh("git config --system --unset-all safe.directory || true; rm -f /tmp/ran")
			test(t, m)
			if ran := m.Sh("cat /tmp/ran 2>/dev/null || true"); strings.Contains(ran, "root") {
				t.Errorf("root ran a program from the user's repository:\n%s", ran)
			}
		}}
	}
	machine.GitRules(t,
		rule("FollowsItsBranchInAnyOrder", testAGivenCheckoutFollowsItsBranch),
		rule("IsHandedOverAndUndoneAsTheUser", testAnExistingCheckoutIsHandedOver),
		rule("AppliesAndDestroysIfItWasStuck", testAStuckCheckoutAppliesAndDestroys),
		rule("IsRefusedWithAnotherUser", testACheckoutWithTwoOwnersIsRefused),
		rule("GetsAWarningIfAGroupCanWriteIt", testAGroupThatCanWriteGetsAWarning),
	)
}

func appDirectory(arguments ...string) string {
	return "directory \"/srv/app\" {\n" + strings.Join(arguments, "\n") + "\n}\n"
}

const (
	ownerDep  = `owner = "dep"`
	recursive = "recursive = true"
)

// plant makes git log its user in /tmp/ran. It edits the settings in place, so that they keep their inode.
func plant(m *machine.Machine) {
	m.Write("/home/dep/log", "#!/bin/sh\nid -un >>/tmp/ran; cat\n")
	m.Sh(`chmod 755 /home/dep /home/dep/log; install -m 666 /dev/null /tmp/ran; cd /srv/app
runuser -u dep -- sh -ec 'printf "[filter \"x\"]\n clean = /home/dep/log\n" >>.git/config; touch -d yesterday f'`)
}

func wantOwner(m *machine.Machine, user string) {
	m.T.Helper()
	if others := m.Sh("find /srv/app ! -user " + user); others != "" {
		m.T.Errorf("%s does not own:\n%s", user, others)
	}
}

func testAGivenCheckoutFollowsItsBranch(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /srv/app")
	m.Declare(machine.AppCheckout + appDirectory(ownerDep, recursive))
	m.Apply()
	m.Destroy()
	wantOwner(m, "root")
	m.Sh("rmdir /srv/app")

	for user, scroll := range map[string]string{
		"dep":      machine.AppCheckout + appDirectory(ownerDep, recursive),
		"www-data": appDirectory(`owner = "www-data"`) + machine.AppCheckout,
		"later":    machine.AppCheckout + "user \"later\" {}\n" + appDirectory(`owner = "later"`, recursive),
		"4711":     machine.AppCheckout + appDirectory(`owner = "4711"`, recursive),
	} {
		m.Declare(machine.OneAttempt + scroll)
		m.Apply()
		wantOwner(m, user)
		harness.Says(t, m.Plan(), "No changes.")
		m.Push("echo " + user + " >f")
		m.Apply()
		m.Holds("/srv/app/f", user+"\n")
		wantOwner(m, user)
		m.Destroy()
		m.Sh("test ! -e /srv/app")
	}
}

func testAnExistingCheckoutIsHandedOver(t *testing.T, m *machine.Machine) {
	m.Push("echo '* filter=x' >.gitattributes")
	m.Sh("git clone -q --no-hardlinks /srv/up /srv/app")
	m.Declare(machine.OneAttempt + machine.AppCheckout + appDirectory(ownerDep, recursive))
	m.Apply()
	wantOwner(m, "dep")
	plant(m)
	m.Push("echo 2 >f")
	m.Apply()
	harness.Says(t, m.Read("/tmp/ran"), "dep")
	m.Destroy()
	m.Holds("/srv/app/f", "1\n")
	harness.Says(t, m.Sh("cd /srv/app; stat -c %U . .git .git/config .git/HEAD f lib | uniq | xargs echo only"), "only root\n")
}

// golem 1.5.0 gave only the directory itself to the user.
func testAStuckCheckoutAppliesAndDestroys(t *testing.T, m *machine.Machine) {
	getStuck := func() {
		m.Declare(machine.OneAttempt + machine.AppCheckout)
		m.Apply()
		m.Sh("chown dep /srv/app")
	}
	getStuck()
	m.Destroy()
	m.Sh("test ! -e /srv/app")

	for _, checkout := range []string{machine.AppCheckout, "git \"/srv/app\" {\n  source = \"/srv/up\"\n  user = \"dep\"\n}\n"} {
		getStuck()
		m.Push("date +%N >lib/a")
		m.Declare(machine.OneAttempt + checkout + appDirectory(ownerDep, recursive))
		m.Apply()
		m.Holds("/srv/app/lib/a", m.Read("/srv/up/lib/a"))
		wantOwner(m, "dep")
		harness.Says(t, m.Plan(), "No changes.")
		m.Destroy()
		m.Sh("test ! -e /srv/app")
	}
}

func testACheckoutWithTwoOwnersIsRefused(t *testing.T, m *machine.Machine) {
	m.Declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  user = \"www-data\"\n}\n" + appDirectory(ownerDep))
	harness.Says(t, strings.Join(strings.Fields(m.ApplyFails(1)), " "), `Write user = "dep"`)

	m.Declare(machine.OneAttempt + machine.AppCheckout)
	m.Apply()
	m.Sh(`install -m 666 /dev/null /tmp/ran; h=/srv/app/.git/hooks/post-checkout; printf '#!/bin/sh\nid -un >>/tmp/ran\n' >$h; chmod 755 $h; chown dep $h`)
	m.Push("echo 2 >f")
	harness.Says(t, m.ApplyFails(1), "chown -R dep:")
}

func testAGroupThatCanWriteGetsAWarning(t *testing.T, m *machine.Machine) {
	plan := func() string { return strings.Join(strings.Fields(m.Plan()), " ") }
	m.Declare(machine.AppCheckout + appDirectory(`group = "dep"`, `mode = "0775"`))
	harness.SaysAll(t, plan(), "The group dep can write the checkout", `Write mode = "0755"`)
	m.Declare(machine.AppCheckout + "access \"/srv/app\" {\n  group = \"dep\"\n  perms = \"rwX\"\n}\n")
	harness.Says(t, plan(), "The group dep can write the checkout")

	m.Declare("directory \"/srv/apps\" {\n" + ownerDep + "\n" + recursive + "\n}\ngit \"/srv/apps/a\" { source = \"/srv/up\" }\n")
	harness.Says(t, plan(), `it stays root's despite directory:/srv/apps, unless you write user = "dep"`)
	m.Apply()
	if text := plan(); strings.Contains(text, "can write") {
		t.Errorf("the plan warns:\n%s", text)
	}
	m.Sh("chgrp dep /srv/apps/a/.git; chmod g+w /srv/apps/a/.git")
	harness.Says(t, plan(), "chmod go-w /srv/apps/a/.git")
}
