package files

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// These rules are about the plan, the history and the output of a release. TestCheckoutsFollowTheRun runs them.

func saysNone(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("golem says %q:\n%s", part, text)
		}
	}
}

func testAPlanListsTheCommitsAndLeavesTheCheckout(t *testing.T, m *machine.Machine) {
	m.Declare(strings.Replace(machine.BesideApp, `{ source = "/srv/up" }`, "{\nsource = \"/srv/up\"\nuser = \"dep\"\n}", 1))
	m.Apply()
	m.Sh(`cd /srv/up; for n in 1 2 3 4 5 6 7; do echo $n >g; git add g; git commit -qm "Step $n"; done`)
	const listing = `find /srv/app -printf '%p %s %T@ %C@\n'; ls /tmp`
	before, plan := m.Sh(listing), m.Plan()
	harness.SaysAll(t, plan, ", 7 commits", "Step 7", "Step 3 … and 2 older")
	if after := m.Sh(listing); after != before {
		t.Errorf("the plan changed %v", harness.Without(strings.Split(after, "\n"), strings.Split(before, "\n")))
	}
	schemas := harness.NewValidator()
	harness.SaysAll(t, fmt.Sprint(schemas.Fits(t, "plan.schema.json", m.Plan("--json"))), "added:map[count:7", "subject:Step 7")
	m.Apply()
	harness.SaysAll(t, m.Golem(0, "show").Stdout, "7 commits", "Step 3")
	harness.SaysAll(t, m.Golem(0, "rollback", "--auto-approve", machine.Site).Stdout, "undoes 7 commits", "Step 7")
	history := strings.Split(m.Golem(0, "history").Stdout, "\n")
	harness.Says(t, history[1], "app, other; /srv/app")
	harness.SaysAll(t, history[2], "app; /srv/app", ", 7 commits: Step 7")
	harness.Says(t, history[3], "undoes 7 commits: Step 7")

	m.Apply()
	m.Sh("cd /srv/up; git reset -q --hard HEAD~; git commit -q --amend -m Rewritten")
	harness.SaysAll(t, m.Plan(), ", 1 commit, undoes 2 commits", "Rewritten -", "Step 6")
}

func testASubjectStaysText(t *testing.T, m *machine.Machine) {
	m.Declare(machine.AppCheckout + `file "/srv/other" { content = sensitive("` + harness.TheSecret + `") }`)
	m.Apply()
	m.Must("git", "-C", "/srv/up", "commit", "--allow-empty", "-qm", "\x1b[2J\r``` <script> [a](b) "+harness.TheSecret)
	harness.Says(t, m.Plan("--markdown"), "````diff")
	harness.Says(t, m.Plan("--html"), "&lt;script&gt;")
	for _, text := range []string{m.Plan("--markdown"), m.Plan("--json"), m.Apply().Stdout, m.Golem(0, "history").Stdout, m.Golem(0, "show").Stdout} {
		harness.Says(t, text, `\u001b[2J`)
		saysNone(t, text, "\x1b", "\r", harness.TheSecret)
	}
}

func testASlowSourceLeavesTheIDs(t *testing.T, m *machine.Machine) {
	m.Apply()
	m.Push("echo 2 >f")
	m.Sh("git config --global uploadpack.packObjectsHook 'sleep 3600;'")
	harness.SaysAll(t, m.Plan("--verbose", "--out", "/root/slow.plan"), "change commit", "it takes more than 5s")
	m.Sh("rm /root/.gitconfig")
	m.Golem(0, "apply", "/root/slow.plan") // a source that is quick again does not make the plan stale
	inApp(m, "grep -x 2 f")
}

const describedRelease = machine.OneAttempt + machine.AppCheckout + `
command "migrate" {
  description  = "migrate the shop"
  run          = ["cp", "/srv/app/f", "/srv/other"]
  onlyif       = ["sh", "-c", "! cmp /srv/app/f /srv/other"]
  triggered_by = ["git:/srv/app"]
}
check "command" {
  description = "the shop has its data"
  run         = ["test", "-s", "/srv/other"]
}
`

func testADescriptionReplacesTheCommandLine(t *testing.T, m *machine.Machine) {
	m.Declare(describedRelease)
	first := m.Apply().Stdout
	harness.SaysAll(t, first, "migrate the shop; runs cp /srv/app/f", "web: migrate the shop", "checking that the shop has its data")
	saysNone(t, first, "onlyif", "test -s")

	m.Push("echo 2 >f")
	harness.SaysAll(t, m.Plan("--json"), `"migrate the shop"`, "cp /srv/app/f", `"the shop has its data"`, "test -s")
	release := m.Apply().Stdout
	harness.SaysAll(t, release, "Triggered migrate the shop (cannot be undone)", "finished: migrate the shop")
	m.Sh("rm /srv/other")
	status := m.Golem(3, "status").Stdout
	harness.SaysAll(t, status, `"the shop has its data" does not hold`, "migrate the shop")
	saysNone(t, release+status+m.Apply().Stdout, "onlyif", "cp /srv", "test -s")

	m.Declare(strings.ReplaceAll(describedRelease, "the shop", "the store"))
	harness.Says(t, m.Apply().Stdout, "No changes.")
	harness.Says(t, m.Golem(0, "check").Stdout, "the store has its data")
	m.Push("rm f")
	harness.Says(t, m.ApplyFails(3), "migrate the store command:migrate: run cp")
	m.Push(": >f")
	harness.Says(t, m.ApplyFails(3), `"the store has its data" does not hold`)
	m.Declare(strings.Replace(describedRelease, `"cp"`, `"install"`, 1))
	harness.Says(t, m.Plan(), "+run: install /srv/app/f")
}

func testOutputStaysWithItsRevision(t *testing.T, m *machine.Machine) {
	m.Push(`echo 'cat f; echo "token $TOKEN" >&2; printf "\033[32mgreen\033[0m \033]0;title\a"; ! grep -q bad f' >build`)
	m.Declare(machine.OneAttempt + machine.AppCheckout + `
command "build" {
  run          = ["sh", "build"]
  undo         = ["echo", "cleaned"]
  dir          = "/srv/app"
  env          = { TOKEN = sensitive("` + harness.TheSecret + `") }
  triggered_by = ["git:/srv/app"]
}
command "captured" {
  run     = ["expr", "40", "+", "2"]
  capture = true
}
command "private" {
  run       = ["expr", "7770000", "+", "777"]
  sensitive = true
}`)
	for _, text := range []string{m.Apply("--verbose").Stdout, m.Golem(0, "show", "--log").Stdout} {
		harness.SaysAll(t, text, "| 1", "| token (sensitive value)", `| green \u001b]0;title`, "| 42")
		saysNone(t, text, "\x1b", harness.TheSecret, "7770777")
	}
	m.Sh("! grep -rqe 7770777 -e 'token s3' /var/lib/golem")
	m.Push("echo second >f")
	saysNone(t, m.Apply().Stdout, "| second")
	m.Push("echo bad >f")
	harness.ReportOf(t, harness.NewValidator(), m.Golem(3, "apply", "--auto-approve", "--json", "--verbose", machine.Site).Stdout)
	harness.SaysAll(t, m.Golem(0, "show", "--log").Stdout, "sh build (failed)", "| bad", "| second")
	m.Destroy()
	harness.Says(t, m.Golem(0, "show", "--log").Stdout, "| cleaned")
	harness.Says(t, m.Golem(0, "show", "--log", "--json", "2").Stdout, `second\n`)
	harness.Says(t, m.Golem(1, "show", "--log", "1", "2").Stderr, "--log takes one revision")
}

func testAGigabyteOfOutputCostsNoMemory(t *testing.T, m *machine.Machine) {
	m.Declare(`command "build" {
  run = ["sh", "-c", "yes 'a line of a noisy build' | head -c 500M; head -c 500M /dev/zero >&2; echo >&2; grep VmHWM /proc/$PPID/status >&2"]
}`)
	m.Sh("golem apply --auto-approve --verbose " + machine.Site + " >/srv/other; grep -q '| VmHWM' /srv/other")
	_, peak, _ := strings.Cut(m.Golem(0, "show", "--log").Stdout, "| VmHWM:")
	var kB int
	if _, err := fmt.Sscan(peak, &kB); err != nil || kB > 150_000 {
		t.Errorf("golem's memory peaked at %q: %v", peak, err)
	}
}

func testOutputReachesTheCallerAndOutlivesACrash(t *testing.T, m *machine.Machine) {
	const answer = `command "answer" { run = ["expr", "40", "+", "2"] }` + "\n"
	m.Declare(answer + `command "crash" {
  run  = ["sh", "-c", "kill -9 $PPID"]
  undo = ["echo", "cleaned"]
}`)
	m.Sh("! golem apply --auto-approve " + machine.Site)
	m.Run("golem", "recover") // it reports that "answer" has no undo
	harness.SaysAll(t, m.Golem(0, "show", "--log").Stdout, "| 42", "| cleaned")

	m.Sh(`mkdir -p /root/.ssh; cd /root/.ssh; ssh-keygen -qt ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
systemctl start ssh; ssh-keyscan -T 60 127.0.0.1 >known_hosts 2>/dev/null`)
	m.Declare(answer)
	harness.Says(t, m.Sh("TERM=xterm script -qec 'golem --on root@127.0.0.1 apply --auto-approve --verbose "+machine.Site+"' /dev/null"), "web: | 42")
	harness.Says(t, m.Golem(0, "--on", "root@127.0.0.1", "show", "--log").Stdout, "| 42")

	// The command ends only when the terminal has shown its line.
	m.Declare(`command "build" { run = ["sh", "-c", "expr 40 + 3; until grep -q '| 4[3]' /srv/other; do sleep 0.1; done"] }`)
	m.Sh("TERM=xterm script -qefc 'golem apply --auto-approve " + machine.Site + "' /srv/other")
}
