package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// hostsMarker is in files of the host, and in no scroll.
const hostsMarker = "OnlyTheHostHasThis"

// everyPlanAndRun returns a stage's plan in every format, and then the report and the history of applying it.
func everyPlanAndRun(t *testing.T, s *harness.Stage, applyCode int) (said string) {
	t.Helper()
	for _, flag := range []string{"--verbose", "--json", "--markdown", "--html"} {
		said += s.Run(t, 0, "plan", flag).Stdout
	}
	said += s.Run(t, 0, "plan", "--drift", "--json").Stdout
	run := s.Run(t, applyCode, "apply", "--auto-approve", "--verbose")
	said += run.Stdout + run.Stderr
	journal := s.Args[:len(s.Args)-1]
	for _, command := range [][]string{{"history", "--json"}, {"show", "--json"}, {"state", "export"}} {
		said += harness.Call{}.Must(t, 0, append(command, journal...)...).Stdout
	}
	return said
}

func chmod(t *testing.T, path string, mode os.FileMode) {
	t.Helper()
	if err := os.Chmod(path, mode); err != nil {
		t.Fatal(err)
	}
}

func TestLawNoPlanShowsALineThatOnlyAProtectedFileHas(t *testing.T) {
	t.Parallel()
	const original = "A=1\nPW=" + hostsMarker + "\nB=1\n"
	const at = "path = \"/etc/app/conf\"\n"
	for name, block := range map[string]string{
		"file":        `file "/etc/app/conf" { content = "A=1\nMINE=1\n" }`,
		"opened file": "file \"/etc/app/conf\" {\ncontent = \"MINE=1\\n\"\nmode = \"0644\"\n}",
		"absent":      `file "/etc/app/conf" { ensure = "absent" }`,
		"link":        `link "/etc/app/conf" { target = "/etc/hostname" }`,
		"line":        "line \"a\" {\n" + at + "line = \"PW=mine\"\nmatch = \"^PW=\"\non_many = \"first\"\n}",
		"absent line": "line \"a\" {\n" + at + "match = \"^PW=\"\nensure = \"absent\"\n}",
		"region":      "region \"a\" {\n" + at + "content = \"MINE=1\\n\"\n}",
		"entry":       "entry \"a\" {\n" + at + "format = \"env\"\nkey = \"PW\"\nvalue = \"mine\"\n}",
		"archive":     "archive \"/etc/app\" {\nsource = \"tree\"\n}",
	} {
		for closed, mode := range map[string]os.FileMode{"etc/app/conf": 0o640, "etc": 0o750} {
			t.Run(name+" behind "+filepath.Base(closed), func(t *testing.T) {
				t.Parallel()
				s := harness.NewStage(t)
				s.Write(t, "../tree/conf", "MINE=1\n")
				write := func(text string) {
					s.Write(t, "etc/app/conf", text)
					chmod(t, filepath.Join(s.Root, closed), mode)
				}
				write(original)
				s.Declare(t, "name = \"web\"\n"+block+"\n")
				said := everyPlanAndRun(t, s, 0)
				if name != "link" { // somebody adds a password by hand, within golem's lines
					now, _ := os.ReadFile(filepath.Join(s.Root, "etc/app/conf")) // it may be absent
					write(strings.Replace(string(now), "MINE=1\n", "MINE=1\nPW2="+hostsMarker+"\n", 1) + "PW=" + hostsMarker + "\n")
					said += everyPlanAndRun(t, s, 0)
				}
				s.Declare(t, "name = \"web\"\npolicy { max_removes = 9 }\n")
				said += everyPlanAndRun(t, s, 0)
				if at := strings.Index(said, hostsMarker); at >= 0 {
					t.Errorf("the host's line shows: …%s", said[max(0, at-400):at+len(hostsMarker)])
				}
				if !strings.Contains(said, "hidden") && !strings.Contains(said, "not shown") {
					t.Errorf("no plan says that lines are hidden:\n%s", said)
				}
			})
		}
	}
}

func TestNoPlanShowsTheLinesOfACopyOfAProtectedFile(t *testing.T) {
	t.Parallel()
	for closed, mode := range map[string]os.FileMode{"vault/conf": 0o600, "vault": 0o700} {
		s := harness.NewStage(t)
		s.Declare(t, fmt.Sprintf("name = \"web\"\nfile \"/etc/copy\" {\nsource = %q\nmode = \"0600\"\n}\n", filepath.Join(s.Root, "vault/conf")))
		said := ""
		for version := range 2 {
			s.Write(t, "vault/conf", fmt.Sprintf("PW=%s\nVERSION=%d\n", hostsMarker, version))
			chmod(t, filepath.Join(s.Root, closed), mode)
			harness.Says(t, s.Run(t, 0, "plan", "--show-sensitive").Stdout, hostsMarker)
			said += everyPlanAndRun(t, s, 0)
		}
		s.Declare(t, "name = \"web\"\npolicy { max_removes = 9 }\n")
		harness.Hides(t, hostsMarker, said+everyPlanAndRun(t, s, 0))
	}
}

func TestAProtectedFileShowsGolemsLinesAndCountsTheOthers(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	s.Write(t, "../sudoers", "anna ALL=(ALL) ALL\n")
	s.Declare(t, "name = \"web\"\nfile \"/etc/sudoers.d/team\" {\nsource = \"sudoers\"\nmode = \"0440\"\n}\n")
	harness.Says(t, s.Run(t, 0, "apply", "--auto-approve").Stdout, "+anna ALL=(ALL) ALL")
	s.Write(t, "../sudoers", "bob ALL=(ALL) ALL\n")
	harness.Says(t, s.Run(t, 0, "plan").Stdout, "-anna ALL=(ALL) ALL +bob ALL=(ALL) ALL")

	team := filepath.Join(s.Root, "etc/sudoers.d/team")
	if err := errors.Join(os.Remove(team), os.WriteFile(team, []byte("eve ALL=(ALL) ALL\nmallory ALL=(ALL) ALL\n"), 0o440)); err != nil {
		t.Fatal(err)
	}
	harness.Says(t, s.Run(t, 0, "plan").Stdout, "-(2 lines are hidden; --show-sensitive shows them) +bob ALL=(ALL) ALL")
	harness.Says(t, s.Run(t, 0, "plan", "--show-sensitive").Stdout, "-eve ALL=(ALL) ALL")
}

func TestAValidatorQuotesNoLineThatOnlyAProtectedFileHas(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	s.Write(t, "etc/conf", "PW="+hostsMarker+"\n")
	chmod(t, filepath.Join(s.Root, "etc/conf"), 0o600)
	s.Declare(t, `name = "web"
line "a" {
  path     = "/etc/conf"
  line     = "mine = 1"
  validate = ["sh", "-c", "cat \"$0\"; exit 1", "%s"]
}
`)
	said := everyPlanAndRun(t, s, 3)
	harness.Says(t, said, "(sensitive value)")
	harness.Hides(t, hostsMarker, said)
}

func TestAPrivateKeyIsNeverShown(t *testing.T) {
	t.Parallel()
	key := func(version int) string {
		return fmt.Sprintf("-----BEGIN PRIVATE KEY-----\n%sKeyBodyVersion%d\n-----END PRIVATE KEY-----\n", strings.Repeat("KeyBodyAAAAAAAAAAAAAAAAAAAAAAAAA\n", 5), version)
	}
	s := harness.NewStage(t)
	s.Declare(t, `name = "web"
file "/etc/copied.pem" { source = "tree/key.pem" }
file "/etc/written.pem" { content = file("tree/key.pem") }
archive "/opt/tree" { source = "tree" }
`)
	said := ""
	for version := range 2 {
		s.Write(t, "../tree/key.pem", "# the site's key\n"+key(version))
		said += s.Run(t, 0, "plan", "--show-sensitive").Stdout + everyPlanAndRun(t, s, 0)
	}
	harness.SaysAll(t, said, "+# the site's key +(8 lines of a private key are hidden)", "(1 line of a private key is hidden)")
	if at := strings.Index(said, "KeyBody"); at >= 0 {
		t.Errorf("the key shows: …%s", said[max(0, at-400):at+20])
	}
}

// A captured command and a process show diffs, too, but only on a booted host.
func TestNoPlanOfACommandOrAProcessShowsALineThatOnlyAProtectedFileHas(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const scroll = `
command "edit" {
  run     = ["sed", "-i", "s/^PW=/PASSWORD=/", "/etc/closed.conf", "/etc/closed.d/conf"]
  capture = true
}
process "worker" { command = ["sleep", "%d"] }
`
	everyPlanAndApply := func(text string) (said string) {
		m.Declare(text)
		for _, flag := range []string{"--verbose", "--json", "--markdown", "--html"} {
			said += m.Golem(0, "plan", flag, machine.Site).Stdout
		}
		run := m.Golem(0, "apply", "--auto-approve", "--verbose", machine.Site)
		return said + run.Stdout + run.Stderr + m.Golem(0, "history", "--json").Stdout + m.Golem(0, "show", "--json").Stdout
	}
	m.Sh("mkdir -m 750 /etc/closed.d; echo PW=" + hostsMarker + " | tee /etc/closed.conf >/etc/closed.d/conf; chmod 640 /etc/closed.conf")
	first := everyPlanAndApply(fmt.Sprintf(scroll, 1000))
	harness.SaysAll(t, first, "/etc/closed.conf", "/etc/closed.d/conf")
	harness.Says(t, m.Read("/etc/closed.conf"), "PASSWORD="+hostsMarker)

	const unit = "/etc/systemd/system/worker.service"
	m.Sh("sed -i '/^ExecStart=/a Environment=PW=" + hostsMarker + "' " + unit + "; chmod 600 " + unit + "; systemctl daemon-reload")
	second := everyPlanAndApply(fmt.Sprintf(scroll, 2000))
	harness.Says(t, second, "sleep 2000")

	said := first + second + everyPlanAndApply("policy { max_removes = 9 }\n")
	if at := strings.Index(said, hostsMarker); at >= 0 {
		t.Errorf("the host's line shows: …%s", said[max(0, at-400):at+len(hostsMarker)])
	}
}
