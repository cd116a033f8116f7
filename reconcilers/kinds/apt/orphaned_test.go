package apt_test

import (
	"strings"
	"testing"

	"golem/reconcilers"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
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

func TestAnAbsentPackageWhoseProgramsStayGetsAWarningInPlanAndReport(t *testing.T) {
	with := func(file, name string, more ...string) *fake.Package {
		p := applytest.Pkg(name, "1.0", more...)
		p.Files = []string{file}
		return p
	}
	archive := []*fake.Package{
		with("/usr/share/doc/telnet/copyright", "telnet", "depends inetutils"), with("/usr/bin/inetutils-telnet", "inetutils"),
		with("/usr/share/doc/php/copyright", "php", "depends php8"), with("/usr/share/doc/php8/copyright", "php8", "depends php8-cli"),
		with("/usr/bin/php8", "php8-cli"),
		with("/usr/sbin/a2enmod", "apache2", "depends apache2-bin"), with("/usr/sbin/apache2", "apache2-bin"),
		with("/usr/share/doc/light/copyright", "light", "depends nginx, echo"), with("/usr/sbin/nginx", "nginx"), with("/usr/lib/echo.so", "echo", "depends nginx"),
		with("/usr/bin/git", "git", "depends perl"), with("/usr/bin/perl", "perl"),
		with("/usr/share/doc/kernel/copyright", "kernel", "depends kernel-6"), with("/boot/vmlinuz-6", "kernel-6"),
		with("/usr/share/doc/tools/copyright", "tools", "depends make"), with("/usr/bin/make", "make"), with("/usr/bin/dkms", "dkms", "depends make"),
	}
	there := strings.Fields(`inetutils=1.0 telnet=1.0! php8-cli=1.0 php8=1.0 php=1.0! apache2-bin=1.0! apache2=1.0! perl=1.0 git=1.0!
		kernel-6=1.0 kernel=1.0! make=1.0 tools=1.0! dkms=1.0! nginx=1.0 echo=1.0 light=1.0!`)
	for names, want := range map[string]string{
		"telnet": `add apt "inetutils" { ensure = "absent" }`, "php": `name = ["php8", "php8-cli"]`, "apache2": `apt "apache2-bin"`,
		"light": `name = ["echo", "nginx"]`, "git": "", "kernel": "", "tools": "", "telnet inetutils": "",
	} {
		var leaves []*scrolls.Leaf
		for name := range strings.FieldsSeq(names) {
			leaves = append(leaves, absent(name))
		}
		r := applytest.AptHost(t, archive, there...).MustApply(t, applytest.ScrollOf(leaves...))
		for _, text := range []string{applytest.PlanText(t, r.Plan), applytest.ReportText(t, r)} {
			if want != "" {
				applytest.Says(t, text, want)
			} else if strings.Contains(text, "stay installed") {
				t.Errorf("%s gets a false warning:\n%s", names, text)
			}
		}
	}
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
