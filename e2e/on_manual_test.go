package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// TestTheFleetPageFromTheKeyToASavedPlan pastes the page's snippets at a terminal, with the scroll of the page on secrets.
func TestTheFleetPageFromTheKeyToASavedPlan(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("age-keygen"); err != nil {
		t.Skip("age is not installed: .ci/tools installs it")
	}
	o := newOffice(t, "web1.example", "web2")
	page, scroll := readPage(t, "../docs/fleet.md"), snippet(t, readPage(t, "../docs/secrets.md"), "scroll")
	o.files("web/main.hcl", scroll, "golem.hosts.hcl", snippet(t, page, "inventory")+"host \"web2\" { groups = [\"web\"] }\n")
	o.program("hosts/web1.example/bin/sudo", sudoStandIn)
	bin, _ := built()
	o.program("bin/golem", "#!/bin/sh\nexec "+bin+" --root tree --state state/planroom.db \"$@\"\n")
	paste := func(name string) (*exec.Cmd, *terminal) {
		cmd := exec.Command("sh", "-ec", snippet(t, page, name))
		cmd.Dir, cmd.Env = o.repo, o.on("").Env
		return cmd, o.atTerminal(cmd)
	}

	cmd, term := paste("secret")
	term.await(prompt)
	term.typeIn("yes\n")
	o.ends(cmd, 0, term.shown)
	saysNot(t, term.ended(), "change me")
	o.has("web1.example,web2", "etc/app/token", "change me\n")

	o.files("web/main.hcl", scroll+snippet(t, page, "backends")+`variable "workers" {}
file "/etc/later" { content = "${join(" ", local.backends)}: ${var.workers}" }
`)
	o.env = []string{"GOLEM_IDENTITY=" + o.dir + "/golem-key.txt"}
	cmd, term = paste("saved plan")
	o.ends(cmd, 0, term.shown)
	o.has("web1.example", "etc/later", "web1 web2: 8")
	o.has("web2", "etc/later", "web1 web2: 4")
}

// paste runs a snippet of the page at a terminal of its own, and answers some questions with "yes".
func (f *bootedFleet) paste(name string, questions int, env ...string) string {
	f.t.Helper()
	bin, _ := built()
	cmd := exec.Command("sh", "-ec", snippet(f.t, readPage(f.t, "../docs/fleet.md"), name))
	path := "PATH=" + f.dir + "/bin:" + filepath.Dir(bin) + ":" + strings.TrimPrefix(f.env[0], "PATH=")
	cmd.Dir, cmd.Env = f.dir, slices.Concat(f.env, env, []string{"TERM=xterm", path})
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	term := (&office{box: &box{t: f.t}}).atTerminal(cmd)
	for asked := range questions {
		f.eventually("a question", func() bool { return strings.Count(term.shown(), prompt) > asked })
		term.typeIn("yes\n")
	}
	return f.ends(cmd, 0, term)
}

func testThePagesFirstSteps(f *bootedFleet) {
	web1 := f.hosts["web1"]
	noError(f.t, os.WriteFile(f.dir+"/web.hcl", []byte("name = \"first\"\nfile \"/etc/first\" { content = \"x\" }\n"), 0o644))
	shown := f.paste("first steps", 3, "GOLEM_VAR_release=3")
	says(f.t, shown, "Confirmed by a new login: web1, web2.")
	web1.holds("/etc/first", "x")
	web1.holds(shopPage, "<h1>Shop 1.0</h1>\n")
}

// The script comes by the pipe, and the answer by the terminal.
func testThePagesPipes(f *bootedFleet) {
	noError(f.t, os.Mkdir(f.dir+"/bin", 0o755))
	noError(f.t, os.WriteFile(f.dir+"/bin/curl", []byte("#!/bin/sh\necho 'echo installed >/etc/installed'\n"), 0o755))
	f.paste("pipes", 1)
	f.hosts["web1"].holds("/etc/installed", "installed\n")
	says(f.t, readPage(f.t, f.dir+"/web1.backup"), "/etc/installed")
}
