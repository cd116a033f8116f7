package fleet

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A layeredHost is a booted host with three scrolls, of which each writes its release to /etc/NAME.
type layeredHost struct {
	*machine.Machine
	fleet *rebootingFleet
}

var hostLayers = []string{"common", "app", "blog"}

const layeredInventory = `host "host1" {
  address = "deploy@lb1"
  sudo    = true
  scrolls = ["./common", "./app", "./blog"]
}
`

// bootLayer is a scroll whose release "bad" fails its check, but only after the reboot. The release "lockout" refuses logins.
const bootLayer = `name = "%[1]s"
policy {
  retry { max_attempts = 1 }
}
file "/etc/%[1]s" { content = "%[2]s" }
file "/etc/nologin" {
  when    = "%[2]s" == "lockout"
  content = ""
}
check "command" { run = ["sh", "-c", "test -e /run/reboot-required || ! grep -q bad /etc/%[1]s"] }
`

// slowCleanup is a systemctl that keeps the golem of the checks after a reboot, and its lock, beyond their result.
const slowCleanup = `#!/bin/sh
case "$*" in *daemon-reload*) if grep -q golem-reboot /proc/self/cgroup; then sleep 4; fi ;; esac
exec /bin/systemctl "$@"
`

func bootLayeredHost(t *testing.T) layeredHost {
	t.Helper()
	t.Parallel()
	f := bootEmptyShop(t)
	f.dir = t.TempDir()
	h := layeredHost{f.hosts["lb1"], f}
	h.write("golem.hosts.hcl", layeredInventory)
	h.declare("1 1 1")
	return h
}

// write puts a file into the repository, both on this machine and on the host.
func (h layeredHost) write(name, text string) {
	h.T.Helper()
	path := filepath.Join(h.fleet.dir, name)
	h.Check(os.MkdirAll(filepath.Dir(path), 0o755))
	h.fleet.write(path, text)
	h.Write("/srv/repo/"+name, text)
}

func (h layeredHost) declare(releases string) {
	h.T.Helper()
	for i, release := range strings.Fields(releases) {
		h.write(hostLayers[i]+"/main.hcl", fmt.Sprintf(bootLayer, hostLayers[i], release))
	}
}

func (h layeredHost) has(releases string) {
	h.T.Helper()
	for i, release := range strings.Fields(releases) {
		h.Holds("/etc/"+hostLayers[i], release)
	}
}

// lastRebootEnds waits for the checks after the last reboot, and wants a result like "app@2 passed".
func (h layeredHost) lastRebootEnds(want string) {
	h.T.Helper()
	h.Until("the checks end", func() bool { return h.Sh("systemctl list-units --all --plain --no-legend 'golem-reboot-*'") == "" })
	var history struct {
		Reboots []struct {
			Lineage, Outcome string
			Revision         int
		}
	}
	h.Check(json.Unmarshal([]byte(h.Golem(0, "history", "--json").Stdout), &history))
	last := history.Reboots[len(history.Reboots)-1]
	if got := fmt.Sprintf("%s@%d %s", last.Lineage, last.Revision, last.Outcome); got != want {
		h.T.Errorf("the last reboot is %s, want %s", got, want)
	}
}

func TestARolloutRebootsAndConfirmsAfterTheScrollThatNeedsIt(t *testing.T) {
	h := bootLayeredHost(t)
	f := h.fleet
	f.on(0, "host1", "apply", yes)
	h.Write("/usr/local/bin/systemctl", slowCleanup)
	h.Must("chmod", "+x", "/usr/local/bin/systemctl")

	for _, c := range []struct{ about, releases, reboot string }{
		{"a scroll without changes leaves the reboot to a later one", "1 2 1", "app@2 passed"},
		{"the scrolls after the reboot announce no second one", "2 2 2", "common@2 passed"},
		{"without any change, the host reboots once", "2 2 2", "blog@0 passed"},
	} {
		t.Log(c.about)
		h.declare(c.releases)
		f.wantReboot("lb1")
		if text := f.on(0, "host1", "apply", yes, "--reboot", "--confirm-within", "10m").Stdout; strings.Count(text, "golem will reboot") != 1 {
			t.Errorf("the plans must announce one reboot:\n%s", text)
		}
		f.rebooted("lb1")
		h.has(c.releases)
		h.lastRebootEnds(c.reboot)
	}

	t.Log("a check that fails after the reboot undoes its scroll, and stops the later ones")
	h.declare("2 bad 3")
	f.wantReboot("lb1")
	harness.SaysAll(t, f.on(3, "host1", "apply", yes, "--reboot").Stdout, "app@4 rolled back", "golem skipped blog, because app failed")
	f.rebooted("lb1 lb1")
	h.has("2 2 2")

	t.Log("a scroll that locks golem out is rolled back alone, and stops the later ones")
	h.declare("3 lockout 3")
	harness.SaysAll(t, f.on(3, "host1", "apply", yes, "--confirm-within", "15s").Stdout, "common@3 done", "app@5 unconfirmed", "golem skipped blog")
	h.Until("the host rolls app back", func() bool { return !h.Exists("/etc/nologin") && h.Read("/etc/app") == "2" })
	h.has("3 2 2")
}

func TestALocalRunRebootsAfterItsLastScrollAndConfirmsOneAtATime(t *testing.T) {
	h := bootLayeredHost(t)
	apply := func(code int, flags ...string) string {
		t.Helper()
		a := h.Golem(code, append([]string{"apply", yes, "/srv/repo"}, flags...)...)
		return a.Stdout + a.Stderr
	}
	apply(0)

	t.Log("the reboot follows all scrolls")
	h.declare("2 2 1")
	h.fleet.wantReboot("lb1")
	harness.Says(t, apply(0, "--reboot"), "The reboot waits for the host's last scroll.")
	h.ComeBack()
	h.lastRebootEnds("app@2 passed")
	h.has("2 2 1")

	t.Log("a check that fails after the reboot undoes the changed scroll, although that is not the last")
	h.declare("bad 2 1")
	h.fleet.wantReboot("lb1")
	apply(0, "--reboot")
	h.ComeBackTwice()
	h.lastRebootEnds("common@3 rolled_back")
	h.has("2 2 1")

	t.Log("each changed scroll needs its own confirmation")
	h.declare("2 3 3")
	text := apply(3, "--confirm-within", "10m")
	harness.SaysAll(t, text, "blog is not changed, because the run of app waits for its confirmation", "run golem confirm, and then this command again")
	saysNot(t, text, "nothing to confirm")
	h.has("2 3 1")
	h.Golem(0, "confirm")
	apply(0, "--confirm-within", "10m")
	h.has("2 3 3")
	h.Golem(0, "recover", "--unconfirmed")
	h.has("2 3 1")
}
