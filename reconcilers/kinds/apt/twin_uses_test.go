package apt_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/e2e/steady"
	"golem/e2e/steady/lives"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

func TestLawAnUndoRemovesNothingThatIsInUse(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	t.Parallel()
	chosen := []string{"glyph,failed-arrival,owner", "glyph,failed-arrival,override"}
	lives.Run(t, steady.First(t, 600, steady.Tries(16, 100)), chosen, false, newUsedHost)
}

// A usedHost is a lives.Host in memory.
type usedHost struct {
	*applytest.UpgradeHost
	t       *testing.T
	backups *strings.Builder
}

func newUsedHost(t *testing.T) lives.Host {
	const updateMenu = "update-index /usr/share/base/menu /etc/base/menu\n"
	inMenu := func(name string) *fake.Package {
		p, entry := applytest.Pkg(name, "1"), "/usr/share/base/menu/"+name
		p.Ships = map[string]string{"/usr/bin/" + name: "#!/bin/sh\n"}
		p.Postinst, p.Prerm = "echo 1 > "+entry+"\n"+updateMenu, "rm -rf "+entry+"\n"+updateMenu
		return p
	}
	alder := inMenu("alder")
	alder.Postinst += "adduser alder\nnew-key /etc/alder/key\necho 1 > /var/lib/alder/version\n"
	alder.Postrm = "rm -rf /var/lib/alder\nrm -rf /etc/alder\n"
	h := usedHost{applytest.NewUpgradeHost(t, nil, []*fake.Package{inMenu("base"), alder, inMenu("cedar"), applytest.Pkg("birch", "1"), applytest.Pkg("birch", "2", "depends alder")}), t, &strings.Builder{}}
	accounts, arrange := &fake.Accounts{Root: h.RootDir}, h.Arrange
	if err := errors.Join(accounts.Boot(), os.Mkdir(h.RootDir+"/srv", 0o755)); err != nil {
		t.Fatal(err)
	}
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		others := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			did, isOwn, err := accounts.Run(c.Argv...)
			if !isOwn && c.Argv[0] != "ldconfig" { // there are no libraries
				return others(ctx, c)
			}
			if err == nil && did.Code != 0 {
				err = &host.CommandError{Argv: c.Argv, Code: did.Code, Message: did.Err, Err: fmt.Errorf("exit status %d", did.Code)}
			}
			return host.Output{Stdout: []byte(did.Out), Stderr: []byte(did.Err)}, err
		}
	}
	h.Install("base")
	return h
}

func (h usedHost) Sh(script string) error {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = h.RootDir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (h usedHost) Install(name string) {
	byHand(h.t, &applytest.PkgHost{Machine: h.Machine}, "install", name)
}

func (h usedHost) Backups() string { return h.backups.String() }

func (h usedHost) SetProbe(script string) { h.IsWell = func() bool { return h.Sh(script) == nil } }

func (h usedHost) Golem(command, scroll, text string, fails bool) string {
	o := apply.Options{Lineage: scroll}
	switch command {
	case "apply":
		o.Scroll = h.load(scroll, text)
	case "rollback":
		o.Back = &revisions.Back{}
	case "upgrade":
		o = applytest.Upgrade()
	case "rollback --upgrade":
		o = h.RollbackUpgrade()
	}
	r, err := h.Enact(o)
	if err != nil {
		h.t.Fatalf("%s: %v", command, err)
	}
	for _, k := range r.Kept {
		fmt.Fprintln(h.backups, k.Path)
	}
	plan := applytest.PlanText(h.t, r.Plan)
	h.t.Logf("golem %s\n%s%s", command, plan, applytest.ReportText(h.t, r))
	if r.Partial() != fails || len(r.Worse) > 0 {
		h.t.Fatalf("%s ends as %s, and leaves worse: %v", command, r.Outcome, r.Worse)
	}
	return plan
}

func (h usedHost) load(name, text string) *scrolls.Scroll {
	file := filepath.Join(h.Dir, name+".hcl")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		h.t.Fatal(err)
	}
	s, err := scrolls.Load(file, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Name: name})
	if err != nil {
		h.t.Fatal(err)
	}
	return s
}
