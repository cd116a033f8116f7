package e2e

import (
	"os/exec"
	"testing"
)

// TestTheFleetPageFromTheKeyToASavedPlan pastes the page's snippets at a terminal, with the scroll of the page on secrets.
func TestTheFleetPageFromTheKeyToASavedPlan(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("age-keygen"); err != nil {
		t.Skip("age is not installed: .ci/tools installs it")
	}
	o := newOffice(t, "web1", "web2")
	page, scroll := readPage(t, "../docs/fleet.md"), snippet(t, readPage(t, "../docs/secrets.md"), "scroll")
	o.files("web/main.hcl", scroll, "golem.hosts.hcl", `group "web" { scroll = "./web" }
host "web1" { groups = ["web"] }
host "web2" { groups = ["web"] }
`)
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
	o.has("web1,web2", "etc/app/token", "change me\n")

	o.files("web/main.hcl", scroll+"file \"/etc/later\" { content = \"x\" }\n")
	o.env = []string{"GOLEM_IDENTITY=" + o.dir + "/golem-key.txt"}
	cmd, term = paste("saved plan")
	o.ends(cmd, 0, term.shown)
	o.has("web1,web2", "etc/later", "x")
}
