package systemd

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/testkit/fake"
)

// TestSystemctlOutputOfEachDebianReleaseIsParsed has golem read what systemd of each release of Debian said of a unit that runs, two that are
// masked, and one that is not there.
func TestSystemctlOutputOfEachDebianReleaseIsParsed(t *testing.T) {
	for _, release := range fake.Releases {
		said, err := fake.Recorded(release, "systemd")
		if err != nil {
			t.Fatal(err)
		}
		shown := said[0]
		if asked := "--property=" + strings.Join(properties, ","); !slices.Contains(shown.Argv, asked) {
			t.Fatalf("%s: golem asks otherwise now: %s", release, asked)
		}
		units := map[string]*Unit{}
		for i, block := range strings.Split(strings.TrimSpace(shown.Out), "\n\n") {
			u := readUnit(shown.Argv[len(shown.Argv)-4+i], block)
			units[u.ID] = u
		}
		calm, shut, late, none := units["calm.service"], units["shut.service"], units["late.service"], units["none.service"]
		switch {
		case calm == nil || !calm.Running() || calm.Load != "loaded" || calm.Type != "simple" || !calm.CanReload || calm.File != "disabled" || calm.Fragment != "/usr/lib/systemd/system/calm.service" && calm.Fragment != "/lib/systemd/system/calm.service":
			t.Errorf("%s: what runs is %+v", release, calm)
		case shut == nil || shut.Running() || shut.Load != "masked" || late == nil || late.Load != "masked":
			t.Errorf("%s: what is masked is %+v and %+v", release, shut, late)
		case none == nil || none.Known():
			t.Errorf("%s: what is not there is %+v", release, none)
		}
	}
}
