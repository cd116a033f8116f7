// Package sandbox tests golem test, as an ordinary user with rootless podman on a booted host.
package sandbox

import (
	"encoding/json"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

const golemTest = "golem test --image " + machine.DebianImage

// hurried keeps golem from watching each unit for three seconds, and from retrying.
const hurried = "name = \"web\"\npolicy {\n  stays_up = \"0s\"\n  retry { max_attempts = 1 }\n}\n"

type workstation struct{ *machine.Workstation }

func hasOldPodman() bool { return machine.Suite == "bullseye" }

func needPodman4(t *testing.T) {
	t.Helper()
	if hasOldPodman() {
		t.Skip("golem test refuses the podman of Debian 11")
	}
}

// boot boots a workstation whose image is the small tree of all test hosts.
func boot(t *testing.T) workstation {
	t.Helper()
	needPodman4(t)
	t.Parallel()
	w := machine.BootWorkstation(t)
	w.ImportBaseTree()
	return workstation{w}
}

// bootWithDebian boots a workstation whose image is like the official one, with all of Debian's archive.
func bootWithDebian(t *testing.T) workstation {
	t.Helper()
	needPodman4(t)
	t.Parallel()
	w := machine.BootWorkstation(t)
	w.ImportDebian()
	return workstation{w}
}

// rule runs a subtest in an empty working directory, and wants no container to be left.
func (w workstation) rule(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(sub *testing.T) {
		w.T = sub
		defer func() { w.T = t }()
		w.Must("find", machine.WorkDir, "-mindepth", "1", "-delete")
		test(sub)
		w.hasContainers(0)
	})
}

func (w workstation) write(name, text string) {
	w.T.Helper()
	w.Write(machine.WorkDir+"/"+name, text)
}

func (w workstation) declare(text string) {
	w.T.Helper()
	w.write("main.hcl", text)
}

// exits runs a script as the user, wants an exit code, and returns all output.
func (w workstation) exits(code int, script string) string {
	w.T.Helper()
	a := w.AsDev("exec 2>&1\n" + script)
	if a.Code != code {
		w.T.Fatalf("%s: exit %d, want %d\n%s%s", script, a.Code, code, a.Stdout, a.Stderr)
	}
	return a.Stdout
}

func (w workstation) test(code int, args ...string) string {
	w.T.Helper()
	return w.exits(code, golemTest+" "+strings.Join(args, " "))
}

type testReport struct {
	Container string
	Steps     []struct {
		Name         string
		Passed       bool
		NeedsNetwork bool `json:"needs_network"`
		Result       map[string]any
	}
}

// testJSON runs one test with --json, and wants these steps.
func (w workstation) testJSON(code int, steps string, args ...string) testReport {
	w.T.Helper()
	var doc struct {
		Passed bool
		Tests  []testReport
	}
	out := w.test(code, append(args, "--json")...)
	w.Check(json.Unmarshal([]byte(out), &doc))
	var names []string
	for _, step := range doc.Tests[0].Steps {
		names = append(names, step.Name)
	}
	if strings.Join(names, " ") != "image boot packages "+steps || doc.Passed != (code == 0) {
		w.T.Fatalf("want the steps %s:\n%s", steps, out)
	}
	return doc.Tests[0]
}

func (w workstation) hasContainers(want int) {
	w.T.Helper()
	if names := strings.Fields(w.MustAsDev("podman ps --all --format {{.Names}}")); len(names) != want {
		w.T.Errorf("podman has the containers %q, want %d", names, want)
	}
}
