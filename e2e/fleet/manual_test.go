package fleet

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// TestTheFleetPageFromTheKeyToASavedPlan pastes the page's snippets at a terminal, with the scroll of the page on secrets.
func TestTheFleetPageFromTheKeyToASavedPlan(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "age-keygen")
	o := newOffice(t, "web1.example", "web2")
	page, scroll := harness.ReadPage(t, "../../docs/fleet.md"), harness.Snippet(t, harness.ReadPage(t, "../../docs/secrets.md"), "scroll")
	o.files("web/main.hcl", scroll, "golem.hosts.hcl", harness.Snippet(t, page, "inventory")+"host \"web2\" { groups = [\"web\"] }\n")
	o.program("hosts/web1.example/bin/sudo", sudoStandIn)
	bin, _ := harness.Binary()
	o.program("bin/golem", "#!/bin/sh\nexec "+bin+" --root tree --state state/planroom.db \"$@\"\n")
	paste := func(name string) (*exec.Cmd, *harness.Terminal) {
		cmd := exec.Command("sh", "-ec", harness.Snippet(t, page, name))
		cmd.Dir, cmd.Env = o.repo, o.on("").Env
		return cmd, o.atTerminal(cmd)
	}

	o.Must(os.Mkdir(o.repo+"/.git", 0o755))
	o.program("bin/types", "#!/bin/sh\necho 'api_token = \"change me\"' >\"$1\"\n")
	o.Env = []string{"EDITOR=types"}
	cmd, term := paste("secret")
	term.Await(harness.Prompt)
	term.TypeIn("yes\n")
	o.Ends(cmd, 0, term.Shown)
	saysNot(t, term.Ended(), "change me")
	o.has("web1.example,web2", "etc/app/token", "change me\n")

	o.files("web/main.hcl", scroll+harness.Snippet(t, page, "backends")+`variable "workers" {}
file "/etc/later" { content = "${join(" ", local.backends)}: ${var.workers}" }
`)
	o.Env = []string{"GOLEM_IDENTITY=" + o.Dir + "/golem-key.txt"}
	cmd, term = paste("saved plan")
	o.Ends(cmd, 0, term.Shown)
	o.has("web1.example", "etc/later", "web1 web2: 8")
	o.has("web2", "etc/later", "web1 web2: 4")

	o.files("web/more.hcl", `file "/etc/more" { content = "more" }`)
	cmd, term = paste("rollout")
	term.Await(harness.Prompt)
	term.TypeIn("yes\n")
	o.Ends(cmd, 0, term.Shown)
	o.has("web1.example,web2", "etc/more", "more")
}

// paste runs a snippet of the page at a terminal of its own, and answers some questions with "yes".
func (f *bootedFleet) paste(name string, questions int, env ...string) string {
	f.t.Helper()
	return f.shell(harness.Snippet(f.t, harness.ReadPage(f.t, "../../docs/fleet.md"), name), questions, env...)
}

// shell is like paste, for any script.
func (f *bootedFleet) shell(script string, questions int, env ...string) string {
	f.t.Helper()
	bin, _ := harness.Binary()
	cmd := exec.Command("sh", "-ec", script)
	path := "PATH=" + f.Dir + "/bin:" + filepath.Dir(bin) + ":" + strings.TrimPrefix(f.Env[0], "PATH=")
	cmd.Dir, cmd.Env = f.Dir, slices.Concat(f.Env, env, []string{"TERM=xterm", path, harness.StateHome(f.t)})
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	term := (&office{Box: &harness.Box{T: f.t}}).atTerminal(cmd)
	for asked := range questions {
		f.eventually("a question", func() bool { return strings.Count(term.Shown(), harness.Prompt) > asked })
		term.TypeIn("yes\n")
	}
	return f.ends(cmd, 0, term)
}

func testThePagesFirstSteps(f *bootedFleet) {
	web1 := f.hosts["web1"]
	harness.NoError(f.t, os.WriteFile(f.Dir+"/web.hcl", []byte("name = \"first\"\nfile \"/etc/first\" { content = \"x\" }\n"), 0o644))
	shown := f.paste("first steps", 3, "GOLEM_VAR_release=3")
	harness.Says(f.t, shown, "One host of each group changes first: web1.")
	web1.Holds("/etc/first", "x")
	web1.Holds(shopPage, "<h1>Shop 1.0</h1>\n")
}

// The script comes by the pipe, and the answer by the terminal.
func testThePagesPipes(f *bootedFleet) {
	harness.NoError(f.t, os.Mkdir(f.Dir+"/bin", 0o755))
	harness.NoError(f.t, os.WriteFile(f.Dir+"/bin/curl", []byte("#!/bin/sh\necho 'echo installed >/etc/installed'\n"), 0o755))
	steady.NeedPrograms(f.t, "age", "age-keygen")
	f.shell("age-keygen -y example-key.txt >recipients.txt", 0)
	f.shell(harness.Snippet(f.t, harness.ReadPage(f.t, "../../docs/reference/inventories.md"), "pipes"), 1)
	f.hosts["web1"].Holds("/etc/installed", "installed\n")
	f.shell("age -d -i example-key.txt -o web1.backup web1.backup.age", 0)
	harness.Says(f.t, harness.ReadPage(f.t, f.Dir+"/web1.backup"), "/etc/installed")
}

func TestTheFleetPagesGroupIsDrainedAfterItsDatabase(t *testing.T) {
	t.Parallel()
	o := shop(t)
	hosts := drainedHosts[strings.Index(drainedHosts, "host "):]
	o.files("golem.hosts.hcl", harness.Snippet(t, harness.ReadPage(t, "../../docs/fleet.md"), "draining")+hosts)
	o.program("repo/balancer.sh", balancer)
	o.apply(0, "web1,db1")
	o.saw("db1=1 drain:web1 web1=1 ready:web1")
}

// The tests in team_test.go run the workflow's jobs.
func TestTheTeamsPageShowsTheCommandsOfTheExampleWorkflow(t *testing.T) {
	t.Parallel()
	workflow := harness.ReadPage(t, exampleGitHub+"/workflows/golem.yml")
	for line := range strings.Lines(harness.Snippet(t, harness.ReadPage(t, "../../docs/teams.md"), "jobs")) {
		if !strings.HasPrefix(line, "#") {
			harness.Says(t, workflow, strings.TrimSpace(line))
		}
	}
}
