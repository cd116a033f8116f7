package apt_test

import (
	"cmp"
	"errors"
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

// shipping returns a package with one file.
func shipping(file, name string, more ...string) *fake.Package {
	p := applytest.Pkg(name, "1.0", more...)
	p.Files = []string{file}
	return p
}

func absentList(names string) *scrolls.Scroll {
	leaf := applytest.LeafOf("gone")
	for name := range strings.FieldsSeq(names) {
		g := applytest.Glyph("apt", scrolls.Attrs{"name": name, "ensure": "absent"})
		g.Leaf, leaf.Glyphs = leaf.Path, append(leaf.Glyphs, g)
	}
	return applytest.ScrollOf(leaf)
}

// entryOf returns dpkg's entry for a package, which is empty if dpkg has none.
func entryOf(h *applytest.PkgHost, name string) fake.Installed {
	return *cmp.Or(h.Machine.Packages[name], &fake.Installed{})
}

func TestAnAbsentPackageTakesTheAutomaticDependenciesThatHaveItsPrograms(t *testing.T) {
	meta := func(name, depends string) *fake.Package {
		return shipping("/usr/share/doc/"+name+"/copyright", name, "depends "+depends)
	}
	archive := []*fake.Package{
		meta("telnet", "inetutils"), shipping("/usr/bin/inetutils-telnet", "inetutils"),
		meta("php", "php8"), meta("php8", "php8-cli"), shipping("/usr/bin/php8", "php8-cli"),
		shipping("/usr/sbin/a2enmod", "apache2", "depends apache2-bin"), shipping("/usr/sbin/apache2", "apache2-bin"),
		meta("light", "nginx, echo"), shipping("/usr/sbin/nginx", "nginx"), shipping("/usr/lib/echo.so", "echo", "depends nginx"),
		shipping("/usr/bin/git", "git", "depends perl"), shipping("/usr/bin/perl", "perl"),
		meta("kernel", "kernel-6"), shipping("/boot/vmlinuz-6", "kernel-6"),
		meta("tools", "make"), shipping("/usr/bin/make", "make"), shipping("/usr/bin/dkms", "dkms", "depends make"),
		meta("ftp", "tnftp"), meta("ftp-old", "tnftp"), shipping("/usr/bin/tnftp", "tnftp"),
		meta("mailer", "mail-bin"), shipping("/usr/bin/mail", "mail-bin"),
	}
	there := strings.Fields(`inetutils=1.0 telnet=1.0! php8-cli=1.0 php8=1.0 php=1.0! apache2-bin=1.0! apache2=1.0! perl=1.0 git=1.0!
		kernel-6=1.0 kernel=1.0! make=1.0 tools=1.0! dkms=1.0! nginx=1.0 echo=1.0 light=1.0! tnftp=1.0 ftp=1.0! ftp-old=1.0! mail-bin=1.0 mailer=1.0!`)
	for _, c := range []struct{ absent, goes, stays, warning string }{
		{absent: "telnet", goes: "inetutils"},
		{absent: "php", goes: "php8 php8-cli"},
		{absent: "light", goes: "echo nginx"},
		{absent: "ftp ftp-old", goes: "tnftp"},
		{absent: "telnet inetutils"},
		{absent: "ftp", stays: "tnftp"},
		{absent: "git", stays: "perl"},
		{absent: "kernel", stays: "kernel-6"},
		{absent: "tools", stays: "make"},
		{absent: "apache2", stays: "apache2-bin", warning: `apt "apache2-bin"`},
		{absent: "mailer", stays: "mail-bin", warning: `apt "mail-bin"`},
	} {
		t.Run(c.absent, func(t *testing.T) {
			h, s := applytest.AptHost(t, archive, there...), absentList(c.absent)
			h.WriteFile(t, "/etc/cron.d/report", "@daily root /usr/bin/mail\n")
			found := h.Print(t)
			r := h.MustApply(t, s)
			for name := range strings.FieldsSeq(c.goes) {
				applytest.Says(t, applytest.PlanText(t, r.Plan), "also removes", name+" 1.0")
			}
			for _, name := range strings.Fields(c.goes + " " + c.stays) {
				if is := entryOf(h, name); (is.Status == "installed") != (name == c.stays) {
					t.Errorf("%s is %+v", name, is)
				}
			}
			for _, text := range []string{applytest.PlanText(t, r.Plan), applytest.ReportText(t, r)} {
				if c.warning != "" {
					applytest.Says(t, text, c.warning)
				} else if strings.Contains(text, "stay installed") {
					t.Errorf("a false warning:\n%s", text)
				}
			}
			if again := h.MustApply(t, s); !again.Plan.Empty() {
				t.Errorf("a second apply plans:\n%s", applytest.PlanText(t, again.Plan))
			}
			h.MustApply(t, nil)
			wantSame(t, h, found)
		})
	}
}

func TestTheDependencyWithAnAbsentPackagesProgramsComesBackExactly(t *testing.T) {
	for _, relation := range []string{"depends", "recommends"} {
		t.Run(relation, func(t *testing.T) {
			holder, newer := shipping("/usr/bin/inetutils-telnet", "inetutils"), shipping("/usr/bin/inetutils-telnet", "inetutils")
			holder.Conffiles, newer.Version = map[string]string{"/etc/telnetrc": "shipped\n"}, "2.0"
			telnet := shipping("/usr/share/doc/telnet/copyright", "telnet", relation+" inetutils")
			h := applytest.AptHost(t, []*fake.Package{telnet, holder, newer}, "inetutils=1.0", "telnet=1.0!")
			h.WriteFile(t, "/etc/telnetrc", "mine\n")
			found := h.Print(t)

			failing := absentList("telnet")
			failing.Leaves[0].Glyphs = append(failing.Leaves[0].Glyphs, applytest.FileGlyph("/etc/late", ""))
			failLate := func(_, path string) error {
				return map[bool]error{true: errors.New("planted")}[strings.HasSuffix(path, "/etc/late")]
			}
			if r, err := h.ApplyWith(failing, "run", failLate); err != nil || !r.Partial() {
				t.Fatalf("the leaf does not fail: %v", err)
			}
			wantSame(t, h, found)

			h.MustApply(t, absentList("telnet"))
			h.Machine.Install(holder, true)
			h.Machine.Install(telnet, false)
			h.WriteFile(t, "/etc/telnetrc", "mine\n") // as dpkg keeps it
			if err := h.Machine.Save(); err != nil {
				t.Fatal(err)
			}
			h.MustApply(t, absentList("telnet"))
			if is := entryOf(h, "inetutils"); is.Status != "config-files" {
				t.Errorf("after a repair, inetutils is %+v", is)
			}
			applytest.Says(t, applytest.PlanText(t, h.MustApply(t, nil).Plan), "also restores inetutils 1.0")
			wantSame(t, h, found)
		})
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
