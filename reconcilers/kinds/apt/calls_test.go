package apt_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
)

// However many packages a declared one brings, they are planned, installed and removed with as many
// programs as for one. An apply asks nothing again that its plan has asked, until something has changed.
// Removals and marks load no lists.
func TestTheNumberOfAptAndDpkgCallsDoesNotGrowWithThePackages(t *testing.T) {
	ran := func(libs int) (phases [3][]string) {
		var archive []*fake.Package
		var names []string
		for i := range libs {
			lib := applytest.Pkg(fmt.Sprint("lib", i), "1.0")
			lib.Conffiles = map[string]string{"/etc/" + lib.Name: "shipped\n"}
			archive = append(archive, lib)
			names = append(names, lib.Name)
		}
		archive = append(archive, applytest.Pkg("one", "1.0", "depends "+strings.Join(names, ", ")), applytest.Pkg("two", "1.0", "recommends lib0"))
		h := applytest.AptHost(t, archive)
		h.Machine.Near = true
		phase := 0
		h.Arrange = func(own *host.Host) {
			applytest.RunByApt(own, h.Machine)
			answer := own.Exec
			own.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
				call := c.Argv[0]
				for _, word := range []string{"-s", "--download-only", "download", "policy", "show", "install", "purge", "auto"} {
					if slices.Contains(c.Argv, word) {
						call += " " + word
						break
					}
				}
				if slices.Contains(c.Argv, "Dir::Etc::sourcelist=/dev/null") {
					call += ", no lists"
				}
				phases[phase] = append(phases[phase], call)
				return answer(ctx, c)
			}
		}
		if _, _, err := h.Planned(applytest.WantsOf("one", "two"), "run"); err != nil {
			t.Fatal(err)
		}
		phase = 1
		h.MustApply(t, applytest.WantsOf("one", "two"))
		phase = 2
		h.MustApply(t, nil)
		return phases
	}
	few, many := ran(1), ran(12)
	plan := []string{"dpkg-query", "apt-cache policy", "apt-get -s"}
	want := [3][]string{
		plan,
		append(plan, "apt-get --download-only", "apt-get download", "apt-get install", "dpkg-query", "apt-mark auto, no lists", "dpkg-query"),
		{
			"dpkg-query", "apt-get -s, no lists", "apt-cache policy", "apt-config", "apt-get -s, no lists",
			"apt-get download", "apt-get install, no lists", "dpkg-query",
			"apt-get -s, no lists", "apt-get download", "apt-get purge, no lists", "dpkg-query",
		},
	}
	for phase, what := range []string{"a plan", "an install", "a removal"} {
		if !slices.Equal(many[phase], want[phase]) {
			t.Errorf("%s starts\n%q, and not\n%q", what, many[phase], want[phase])
		}
		if !slices.Equal(few[phase], many[phase]) {
			t.Errorf("%s with 12 more packages starts\n%q, and with one\n%q", what, many[phase], few[phase])
		}
	}
}
