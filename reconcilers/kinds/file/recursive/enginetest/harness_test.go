package enginetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A site is a host with a directory /srv/app of several owners.
type site struct {
	*applytest.TempHost
	t *testing.T
}

// app declares that directory.
const app = `directory "/srv/app" {
  owner     = "1001"
  group     = "1002"
  mode      = "0750"
  file_mode = "0640"
  recursive = true
}
`

// newSite runs a script in /srv/app after it has made that.
func newSite(t *testing.T, script string) *site {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	s := &site{applytest.HostWith(t, map[string]string{"/srv/app/in/data": "data\n", "/srv/app/run": "#!/bin/sh\n", "/srv/outside/secret": "secret\n"}), t}
	s.sh("chown 7:8 in/data; chmod 600 in/data ../outside/secret; chmod 755 run; chmod 777 in; " + script)
	return s
}

// sh runs a script in /srv/app.
func (s *site) sh(script string) {
	s.t.Helper()
	cmd := exec.Command("sh", "-ec", "umask 022; "+script)
	cmd.Dir = s.RootDir + "/srv/app"
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (s *site) load(text string) (*scrolls.Scroll, error) {
	dir := filepath.Join(s.Dir, "scroll")
	if _, err := os.Stat(dir); err != nil {
		if err := os.CopyFS(dir, os.DirFS(applytest.ArchiveDir())); err != nil {
			return nil, err
		}
	}
	if err := os.WriteFile(dir+"/main.hcl", []byte(text), 0o644); err != nil {
		return nil, err
	}
	return scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Name: "run"})
}

func (s *site) scroll(text string) *scrolls.Scroll {
	s.t.Helper()
	scroll, err := s.load(text)
	if err != nil {
		s.t.Fatal(err)
	}
	return scroll
}

// apply applies a scroll, after which nothing may be left to do. It returns the plan, in one line.
func (s *site) apply(text string) string {
	s.t.Helper()
	r := s.MustApply(s.t, s.scroll(text))
	if again := s.MustApply(s.t, s.scroll(text)); !again.Plan.Empty() {
		s.t.Fatalf("after\n%s\nanother run changes something:\n%s", applytest.PlanText(s.t, r.Plan), applytest.PlanText(s.t, again.Plan))
	}
	return strings.Join(strings.Fields(applytest.PlanText(s.t, r.Plan)), " ")
}

func (s *site) destroy() string {
	s.t.Helper()
	r := s.MustApply(s.t, nil)
	s.CheckJournal(s.t)
	return strings.Join(strings.Fields(applytest.PlanText(s.t, r.Plan)), " ")
}

// has fails unless paths are like "in/data 640 1001:1002".
func (s *site) has(wants ...string) {
	s.t.Helper()
	for _, want := range wants {
		name, _, _ := strings.Cut(want, " ")
		var st unix.Stat_t
		if err := unix.Lstat(s.RootDir+"/srv/app/"+name, &st); err != nil {
			s.t.Fatal(name, err)
		}
		got := fmt.Sprintf("%s %o %d:%d", name, st.Mode&0o7777, st.Uid, st.Gid)
		if _, err := unix.Lgetxattr(s.RootDir+"/srv/app/"+name, "security.capability", nil); err == nil {
			got += " capable"
		}
		if got != want {
			s.t.Errorf("got %s, want %s", got, want)
		}
	}
}

// netRaw is the capability cap_net_raw=p, as the kernel stores it.
const netRaw = "\x00\x00\x00\x02\x00\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

func (s *site) giveCapability(name string) {
	s.t.Helper()
	if err := unix.Setxattr(s.RootDir+"/srv/app/"+name, "security.capability", []byte(netRaw), 0); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) print() map[string]string { return s.Fingerprint(s.t, true) }

func (s *site) same(when string, was map[string]string) {
	s.t.Helper()
	if diff := applytest.Compare(was, s.print()); diff != "" {
		s.t.Fatalf("%s: %s", when, diff)
	}
}
