package capture

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestExampleDeployKeyIsMadeOnceAndTakenAway(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	scroll := m.Example("deploy-key")
	found := m.Print()
	plan := m.Golem(0, "plan", scroll).Stdout
	harness.Says(t, plan, "+ command:deploy-key run runs ssh-keygen -q -t ed25519 -N \"\" -C deploy@host -f /etc/deploy/key: /etc/deploy/key is not there")
	m.Same("after plan", found)
	m.Golem(0, "apply", "--auto-approve", scroll)
	key := m.Must("cat", "/etc/deploy/key")
	mark := m.Must("cat", "/etc/deploy/fingerprint")
	harness.Says(t, mark, "deploy@host")
	harness.Says(t, m.Golem(0, "plan", scroll).Stdout, "No changes.")

	// What its guard looks for is gone: it is drift, and what is triggered by it follows.
	m.Sh("rm /etc/deploy/key")
	plan = m.Golem(0, "plan", scroll).Stdout
	harness.Says(t, plan, "! command:deploy-key repair /etc/deploy/key is not there; runs ssh-keygen")
	harness.Says(t, plan, "Triggered run command:fingerprint command:deploy-key changes")
	m.Golem(0, "apply", "--auto-approve", scroll)
	if m.Must("cat", "/etc/deploy/key") == key || m.Must("cat", "/etc/deploy/fingerprint") == mark {
		t.Error("the key was not made anew, or its fingerprint is the old one")
	}

	// Another version: the undo of the one that ran goes first.
	key, mark = m.Read("/etc/deploy/key"), m.Read("/etc/deploy/fingerprint")
	m.Golem(0, "apply", "--auto-approve", scroll, "--var", "comment=web@host")
	m.BackedUp("/etc/deploy/key", key)
	harness.Says(t, m.Must("cat", "/etc/deploy/key.pub"), "web@host")
	harness.Says(t, m.Must("cat", "/etc/deploy/fingerprint"), "web@host")
	m.Golem(0, "rollback", "--auto-approve", scroll)
	m.Holds("/etc/deploy/key", key)
	m.Holds("/etc/deploy/fingerprint", mark)
	m.Sh("cd /etc/deploy; ssh-keygen -y -f key | cmp - key.pub")

	harness.Says(t, m.Golem(0, "plan", "--destroy", scroll).Stdout, "- command:deploy-key undo runs its undo: rm -f /etc/deploy/key /etc/deploy/key.pub")
	m.Golem(0, "destroy", "--auto-approve", scroll)
	m.Same("after destroy", found)
}

func TestCommandRunsAsItsUserInItsDirectory(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("useradd --create-home --groups adm app && install -d -o app /srv/app")
	found := m.Print()
	m.Declare(`
command "build" {
  run     = ["sh", "-c", "id -un >out; id -Gn >>out; pwd >>out; echo \"$HOME $USER $STAGE\" >>out; umask >>out; echo $LC_ALL >>out; cat >>out"]
  undo    = ["rm", "-f", "out"]
  user    = "app"
  dir     = "/srv/app"
  env     = { STAGE = "a b" }
  creates = "/srv/app/out"
}
`)
	m.Apply()
	if got, want := m.Must("cat", "/srv/app/out"), "app\napp adm\n/srv/app\n/home/app app a b\n0022\nC.UTF-8\n"; got != want {
		t.Errorf("it wrote\n%s, want\n%s", got, want)
	}
	harness.Says(t, m.Must("stat", "-c", "%U", "/srv/app/out"), "app")
	m.Destroy()
	m.Same("after destroy", found)
}

// What stands in the way is told by plan, before anything is touched; but what an earlier
// glyph of the same run brings is waited for.
func TestCommandsThatCannotRunAreToldByPlan(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	for text, why := range map[string]string{
		`run = ["no-such-program"]`:                                            "Nothing on this host is the program no-such-program",
		"run = [\"true\"]\n unless = [\"/opt/none\"]":                          "Nothing on this host is the program /opt/none",
		"run = [\"true\"]\n user = \"nobody-here\"":                            `No user is called "nobody-here" here`,
		"run = [\"true\"]\n dir = \"/srv/none\"":                               "There is no directory /srv/none",
		"run = [\"true\"]\n user = \"late\"\n}\nuser \"late\" {":               "move user:late up",
		"run = [\"true\"]\n dir = \"/srv/late\"\n}\ndirectory \"/srv/late\" {": "move directory:/srv/late up",
		"run = [\"/opt/late\"]\n}\nfile \"/opt/late\" {\n  content = \"x\"":    "move file:/opt/late up",
		"run = [\"true\"]\n onlyif = [\"sh\", \"-c\", \"kill $$\"]":            "Command's condition cannot be checked",
	} {
		m.Declare("command \"x\" {\n" + text + "\n}\n")
		said := m.Golem(1, "plan", "/root/site").Stderr
		harness.Says(t, said, why)
		harness.Says(t, said, "main.hcl line")
	}
	m.Same("after refusals", found)
	m.Declare(`
file "/opt/tool" {
  content = "#!/bin/sh\nexec test -e /opt/done\n"
  mode    = "0755"
}
command "x" {
  run    = ["touch", "/opt/done"]
  undo   = ["rm", "-f", "/opt/done"]
  unless = ["/opt/tool"]
}
`)
	harness.Says(t, m.Plan(), "apply decides whether it is needed, by running `unless`")
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Same("after destroy", found)
}

func TestCommandThatFailsSaysItsLastLinesAndIsUndone(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Declare(`
policy {
  retry { max_attempts = 2 }
}
command "half" {
  run  = ["sh", "-c", "touch /opt/half; seq 100; echo the last word; exit 3"]
  undo = ["sh", "-c", "rm -f /opt/half; echo undone >>/run/undone"]
}
`)
	a := m.Golem(3, "apply", "--auto-approve", "/root/site")
	harness.Says(t, a.Stdout, "exit status 3")
	harness.Says(t, a.Stdout, "the last word")
	if n := strings.Count(m.Must("cat", "/run/undone"), "undone"); n != 2 {
		t.Errorf("it was undone %d times, want 2", n)
	}
	m.Sh("rm /run/undone")
	m.Same("after a failure", found)
	// What a sensitive one prints is nowhere: not on the terminal, not in the journal.
	m.Declare("command \"s\" {\n  run = [\"sh\", \"-c\", \"echo the pass''word >&2; exit 4\"]\n  sensitive = true\n}\n")
	a = m.Golem(3, "apply", "--auto-approve", "/root/site")
	harness.Says(t, a.Stdout, "it is not known whether it took effect")
	if said := a.Stdout + a.Stderr; strings.Contains(said, "the password") || !strings.Contains(said, "exit status 4; its output is hidden") {
		t.Errorf("it says\n%s", said)
	}
	if n := m.Sh("cat /var/lib/golem/planroom.db* | grep -ac 'the password' || true"); strings.TrimSpace(n) != "0" {
		t.Error("what it printed is in the journal")
	}
	// An undo that fails is mended by declaring another.
	undo := func(with string) string {
		return "policy {\n  retry { max_attempts = 1 }\n}\ncommand \"u\" {\n  run = [\"true\"]\n  undo = [\"" + with + "\"]\n}\n"
	}
	m.Declare(undo("false"))
	m.Apply()
	harness.Says(t, m.Golem(3, "destroy", "--auto-approve", machine.Site).Stdout, "command:u: undo: run false: exit status 1 hint: apply it once with an undo that works, and run as it was: that runs nothing; or let go of what it did: golem state forget command:u")
	m.Declare(undo("true"))
	harness.Says(t, m.Plan(), "its undo changes; it is not run again")
	m.Apply()
	m.Destroy()
	secretsOfALiveHost(t, m)
}

func TestCommandsTimeoutTakesAllThatItStarted(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare(`
policy {
  retry { max_attempts = 1 }
}
command "hangs" {
  run     = ["sh", "-c", "sleep 1000 & setsid sleep 1001; true"]
  undo    = ["true"]
  timeout = "1s"
}
`)
	a := m.Golem(3, "apply", "--auto-approve", "/root/site")
	harness.Says(t, a.Stdout, "still running after 1s")
	if left := m.Sh("pgrep -fx 'sleep 100[01]' || true"); left != "" {
		t.Errorf("left behind: %s", left)
	}
}

// A golem that is killed while a command runs waits for it at the next run, and undoes it;
// without an undo it says that nothing is known.
func TestCommandWhoseGolemIsKilledIsUndone(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Declare(`
command "long" {
  run  = ["sh", "-c", "touch /run/began; while [ -e /run/began ]; do sleep 0.05; done; sleep 2; touch /opt/long"]
  undo = ["rm", "-f", "/opt/long"]
}
`)
	kill := func() {
		golem := m.Start("/usr/local/bin/golem", "apply", "--auto-approve", "/root/site")
		m.Sh("until [ -e /run/began ]; do sleep 0.05; done")
		m.Signal(golem, 9)
		m.Must("rm", "/run/began") // the command outlives golem
	}
	kill()
	a := m.Golem(0, "recover")
	harness.Says(t, a.Stdout, "1 of its glyphs in web undone")
	m.Same("recovered", found)
	m.Declare("command \"blind\" {\n  run = [\"sh\", \"-c\", \"touch /run/began; while [ -e /run/began ]; do sleep 0.05; done; sleep 2; touch /opt/blind\"]\n}\n")
	kill()
	a = m.Golem(0, "recover")
	harness.Says(t, a.Stdout, "Not undone: command:blind: it is not known whether it took effect")
	m.Sh("test -e /opt/blind") // it was waited for
	harness.Says(t, m.Golem(0, "show").Stdout, "it is not known whether it took effect")
}
