package enginetest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// withEachService runs a test for a unit and for a project.
func withEachService(t *testing.T, test func(t *testing.T, newService func(*shop) service)) {
	t.Parallel()
	t.Run("command", func(t *testing.T) { test(t, newUnit) })
	t.Run("compose", func(t *testing.T) { test(t, newProject) })
}

const (
	unitName   = "shop.service"
	codeFile   = "/etc/version"
	permitFile = "/run/golem-data-in-place"
)

// A unit has its code in a file, and a command that migrates.
type unit struct {
	shop    *shop
	systemd *fake.Systemd
}

func newUnit(s *shop) service {
	u := unit{s, &fake.Systemd{Root: s.RootDir}}
	if err := errors.Join(u.systemd.Boot(), os.MkdirAll(s.RootDir+"/etc/systemd/system", 0o755)); err != nil {
		s.t.Fatal(err)
	}
	u.setProgram("/fake/run")
	u.systemd.Run("systemctl", "enable", unitName) // a boot starts the unit, so the checks after a recovery count it
	return u
}

func (u unit) setProgram(program string) {
	u.shop.WriteFile(u.shop.t, applytest.LibUnits+unitName, "[Service]\nType=forking\nExecStart="+program+"\n[Install]\nWantedBy=multi-user.target\n")
	u.systemd.Run("systemctl", "daemon-reload")
}

func (unit) scrollOf(version string) *scrolls.Scroll {
	return applytest.Once(
		applytest.FileGlyph(codeFile, version),
		applytest.Command("migrate", "run", "migrate", "triggered_by", "file:"+codeFile, "checkpoint", checkpointList()),
		applytest.Service(unitName, "state", "running", "restart_on", []any{"command:migrate"}),
	)
}

func (u unit) answer(c host.Command) (fake.Answer, bool) {
	starts := slices.Contains(c.Argv, unitName) && (slices.Contains(c.Argv, "start") || slices.Contains(c.Argv, "restart"))
	switch {
	case c.Argv[0] == "migrate" && !u.shop.migrate(u.version()):
		return fake.Answer{Code: 1, Err: "the migration failed"}, true
	case c.Argv[0] == "migrate", c.Argv[0] == "update-wiki", starts && u.isHeld():
		return fake.Answer{}, true
	case starts:
		u.shop.checkWhole("a start of the service")
		u.setProgram(map[bool]string{true: "/fake/run", false: "/fake/fail"}[u.couldRun()])
	}
	return u.systemd.Run(c.Argv...)
}

func (u unit) version() string { return u.shop.read(codeFile) }

func (u unit) isRunning() bool { return u.systemd.Active(unitName) == "active" }

// couldRun asks only for the code that is in place: golem always undoes a failed leaf without a project.
func (u unit) couldRun(...string) bool {
	return u.shop.accepts(u.version(), strings.HasSuffix(u.version(), strict))
}

func (u unit) isHeld() bool {
	holds, _ := filepath.Glob(u.shop.RootDir + "/etc/systemd/system/" + unitName + ".d/*.conf") // the pattern is valid
	_, noPermit := os.Stat(u.shop.RootDir + permitFile)
	return len(holds) > 0 && noPermit != nil
}

func (u unit) reboot() {
	u.systemd.Run("systemctl", "stop", unitName)
	if err := os.RemoveAll(u.shop.RootDir + permitFile); err != nil {
		u.shop.t.Fatal(err)
	}
	u.answer(host.Command{Argv: []string{"systemctl", "start", unitName}})
}

// A project has its code in an image, which migrates at its start and refuses newer data.
type project struct {
	shop   *shop
	docker *fake.Compose
}

func newProject(s *shop) service {
	return project{s, &fake.Compose{Root: s.RootDir, Runs: func(image, _ string) bool {
		version := strings.TrimPrefix(image, "app:")
		return s.migrate(version) && s.accepts(version, true)
	}}}
}

func (p project) scrollOf(version string) *scrolls.Scroll {
	p.docker.Registry = append(p.docker.Registry, "app:"+version)
	return projectScroll(version)
}

func projectScroll(version string) *scrolls.Scroll {
	content := "services: {web: {image: 'app:" + version + "', restart: always, volumes: ['/srv/data:/data', '" + indexFile + ":/index']}}"
	return applytest.Once(applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "content": content, "checkpoint": checkpointList()}))
}

func (p project) answer(c host.Command) (fake.Answer, bool) { return p.docker.Run(c.Stdin, c.Argv...) }

func (p project) inspect() string {
	a, _ := p.docker.Run(nil, "docker", "container", "inspect", "shop-web-1")
	return strings.Join(strings.Fields(a.Out), "")
}

func (p project) version() string {
	_, rest, _ := strings.Cut(p.inspect(), `"Image":"app:`)
	version, _, _ := strings.Cut(rest, `"`)
	return version
}

func (p project) isRunning() bool { return strings.Contains(p.inspect(), `"Running":true`) }

func (p project) couldRun(versions ...string) bool {
	return slices.ContainsFunc(append(versions, p.version()), func(version string) bool { return p.shop.accepts(version, true) })
}

func (p project) isHeld() bool { return !strings.Contains(p.inspect(), `"always"`) }

func (p project) reboot() { p.docker.Reboot() }
