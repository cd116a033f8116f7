package runs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// runningSamples drift in a server or in the kernel, which only a live command reaches.
var runningSamples = []string{
	"service", "process", "user_unit", "container", "compose", "network", "hostname", "sysctl", "mount",
	"database", "database_user", "mariadb", "mariadb_user",
}

// everydayScripts change a sample's thing in ways that its glyph does not declare. A normal run tries only these.
var everydayScripts = map[string]string{
	"user": "chage -M 90 sam; usermod -aG adm sam; echo sam:secret | chpasswd",
	"apt":  "apt-mark hold sample",
}

// TestLawGolemsOwnUndoIsNoChangeOfTheHost applies each sample with a captured command that changes the same thing. Both
// a destroy and a rollback must succeed, and restore the host. A command cannot run on the samples that need a tree.
// The soak tries all samples, and other runs the everyday ones.
func TestLawGolemsOwnUndoIsNoChangeOfTheHost(t *testing.T) {
	t.Parallel()
	for i, s := range samples.All(t, samples.NeedsHost, samples.NeedsPodman) {
		isWhole := steady.InShard(t, i)
		if !isWhole && everydayScripts[s.Name] == "" {
			continue
		}
		t.Run(s.Name, func(t *testing.T) {
			boot := machine.Boot
			if isWhole {
				boot = machine.BootPodman
			}
			m := boot(t)
			samples.SetUp(m, s)
			m.Sh("mkdir -p /run/mount") // mount(8) creates it at its first call
			found := m.Print()
			if script := scriptBeside(s); script != "" {
				undoBeside(m, s, script, found)
			}
			if isWhole {
				undoDrift(m, s, s.Drift, found)
			}
			if isWhole && s.Kind == "apt" {
				undoDrift(m, s, "apt-get install -y sample=2.0", found)
			}
		})
	}
}

// scriptBeside returns a script that changes a sample's thing and causes no drift, or "".
func scriptBeside(s samples.Sample) string {
	switch {
	case everydayScripts[s.Name] != "":
		return everydayScripts[s.Name]
	case len(s.Edits) > 0 && s.Kind != "hostname": // its glyph declares the whole file
		return "echo '# more' >>" + s.Edits[0]
	case len(s.Dirs) > 0:
		return "echo more >" + s.Dirs[0] + "/more"
	}
	return ""
}

const firstRevision = machine.OneAttempt + "file \"/srv/first\" { content = \"\" }\n"

func declareWithCommand(m *machine.Machine, s samples.Sample, script, capture string) {
	m.Declare(firstRevision + s.Glyph(1) + fmt.Sprintf("command \"same\" {\n  run = [\"sh\", \"-ec\", %q]\n  capture = %s\n}\n", script, capture))
}

func undoBeside(m *machine.Machine, s samples.Sample, script string, found []string) {
	m.Declare(firstRevision)
	m.Apply()
	declareWithCommand(m, s, script, `"live"`)
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve")
	declareWithCommand(m, s, script, "true")
	m.Apply()
	m.Destroy()
	m.Same("after "+script, found)
}

// undoDrift tries a command that contradicts the glyph. golem may refuse it. The destroy is not compared with its plan,
// which calls a thing "already gone" although the command's undo brings it back for a moment.
func undoDrift(m *machine.Machine, s samples.Sample, script string, found []string) {
	capture := "true"
	if slices.Contains(runningSamples, s.Name) {
		capture = `"live"`
	}
	declareWithCommand(m, s, script, capture)
	switch a := m.Run("golem", "apply", "--auto-approve", machine.Site); {
	case a.Code == 0:
		m.Must("golem", "destroy", "--auto-approve", machine.Site)
	case !strings.Contains(a.Stdout, "manages; nothing was changed"):
		m.T.Fatalf("the apply exits %d:\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	m.Same("after "+script, found)
}
