package packages_test

import (
	"testing"

	"golem/reconcilers"
	"golem/reconcilers/fake"
	"golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

func TestThePlanNamesTheDependenciesThatAnAbsentPackageLeavesUnneeded(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{
		applytest.Pkg("telnet", "1.0", "depends inetutils"), applytest.Pkg("inetutils", "1.0", "depends libc"),
		applytest.Pkg("libc", "1.0"), applytest.Pkg("shell", "1.0", "depends libc"),
	}, "libc=1.0", "inetutils=1.0", "telnet=1.0!", "shell=1.0!")
	r := h.MustApply(t, applytest.ScrollOf(absent("telnet")))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "leaves inetutils installed, which nothing else needs")
}

func TestAChangeBetweenAListOfPackagesAndTheirOwnBlocksPlansNothing(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("curl", "1.0"), applytest.Pkg("git", "1.0")})
	const list, blocks = "apt \"tools\" {\nname = [\"curl\", \"git\"]\nhold = true\n}", "apt \"curl\" { hold = true }\napt \"git\" { hold = true }"
	for i, text := range []string{list, blocks, list} {
		s, err := scrolls.LoadText("name = \"web\"\n"+text, scrolls.Options{Kinds: reconcilers.Kinds()})
		if err != nil {
			t.Fatal(err)
		}
		p := h.MustApply(t, s).Plan
		if plansNothing := p.Empty() && len(p.Updates) == 0; plansNothing != (i > 0) {
			t.Errorf("%s\nplans:\n%s", text, applytest.PlanText(t, p))
		}
	}
}
