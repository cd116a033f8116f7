package apt_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		ToolState: []string{"/var/lib/dpkg", "/var/lib/apt"},
		Type:      apt.Type(),
		Samples:   map[string]func(t *rapid.T) scrolls.Attrs{"apt": samplePackage},
		Host:      bootApt,
		InMemory:  true,
		Lost:      []string{"/etc/it"},
		Lose:      []string{"apt-get", "-y", "purge", "it"},
		Drift: func(b *laws.Bench) string {
			switch b.OneOf("remove", "mark", "hold", "unhold") {
			case "remove":
				if b.Glyph.Attrs["version"] != "1.0" && strings.Contains(b.Print(), "installed 1.0\"\npackage lib") {
					b.Skip("the repair installs the newest version, which is the original from then on")
				}
				b.RunByHand("apt-get", "-y", "--allow-change-held-packages", "remove", "it")
			case "mark":
				b.RunByHand("apt-mark", "auto", "it")
			case "hold":
				b.RunByHand("apt-mark", "hold", "it")
			case "unhold":
				b.RunByHand("apt-mark", "unhold", "it")
			}
			return ""
		},
	})
}

// bootApt makes the suite's host of packages: it, what it needs, and a bystander.
func bootApt(b *laws.Bench) func() string {
	m := fake.New(b.Root)
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		a, err := m.Run(c.Argv, c.Dir)
		return a, true, err
	})
	b.Must(m.Save())
	it := func(version string) *fake.Package {
		return &fake.Package{
			Name: "it", Version: version, Arch: "amd64", Depends: "lib (>= " + version + ")", Provides: "role",
			Conffiles: map[string]string{"/etc/it/it.conf": "shipped " + version},
		}
	}
	lib := func(version string) *fake.Package { return &fake.Package{Name: "lib", Version: version, Arch: "all"} }
	m.Archive = []*fake.Package{it("1.0"), it("2.0"), lib("1.0"), lib("2.0")}
	m.Install(&fake.Package{Name: "bystander", Version: "1.0", Arch: "all"}, rapid.Bool().Draw(b.T, "auto bystander"))
	switch rapid.SampledFrom([]string{"none", "installed", "auto", "held", "config"}).Draw(b.T, "found") {
	case "installed":
		m.Install(lib("2.0"), true)
		m.Install(it("1.0"), false)
	case "auto":
		m.Install(lib("2.0"), true)
		m.Install(it("2.0"), true)
	case "held":
		m.Install(lib("2.0"), false)
		m.Install(it("1.0"), false)
		m.Packages["it"].Want = "hold"
	case "config":
		m.Install(it("2.0"), false)
		m.Packages["it"].Want, m.Packages["it"].Status = "deinstall", "config-files"
	}
	b.Must(m.Save())
	return func() string {
		prints, err := m.Print()
		b.Must(err)
		var out strings.Builder
		for _, name := range slices.Sorted(maps.Keys(prints)) {
			fmt.Fprintf(&out, "%s: %q\n", name, prints[name])
		}
		return out.String()
	}
}

func samplePackage(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": rapid.SampledFrom([]string{"it", "it", "it", "role", "it:amd64"}).Draw(t, "name")}
	if a["name"] != "role" && rapid.Bool().Draw(t, "pinned") {
		a["version"] = rapid.SampledFrom([]string{"1.0", "2.0", "2.*"}).Draw(t, "version")
		a["allow_downgrade"] = true
		a["hold"] = false
	}
	if a["name"] != "role" && rapid.Bool().Draw(t, "held") {
		a["hold"] = rapid.Bool().Draw(t, "hold")
		if a["version"] != nil {
			a["hold"] = false
		}
	}
	return a
}
