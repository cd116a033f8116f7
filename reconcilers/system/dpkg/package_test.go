package dpkg

import (
	"reflect"
	"testing"
)

// equal compares deeply, and names the case if the values differ.
func equal[T any](t *testing.T, name string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
	}
}

func TestOnlyACompletePackageCountsAsInstalled(t *testing.T) {
	for _, c := range []struct {
		triple, status, version string
		hold, unfinished        bool
	}{
		{"install ok installed", Installed, "1.0", false, false},
		{"install ok triggers-pending", Installed, "1.0", false, false},
		{"install ok triggers-awaited", Installed, "1.0", false, false},
		{"hold ok triggers-pending", Installed, "1.0", true, false},
		{"deinstall ok installed", Leaving, "1.0", false, false},
		{"deinstall ok config-files", ConfigFiles, "1.0", false, false},
		{"hold ok not-installed", NotInstalled, "", true, false},
		{"install ok half-configured", "half-configured", "1.0", false, true},
		{"install reinstreq installed", "reinstreq", "1.0", false, true},
		{"install reinstreq half-installed", HalfInstalled, "1.0", false, true},
		{"installed", "", "1.0", false, true},
	} {
		s := parseState(c.triple, "1.0")
		equal(t, c.triple, s, State{Status: c.status, Triple: c.triple, Version: c.version, Hold: c.hold})
		equal(t, c.triple+" is unfinished", s.Unfinished(), c.unfinished)
	}
}

func TestRelationsKeepVersionsAndDropArchitectures(t *testing.T) {
	for field, want := range map[string][][]Relation{
		"":                          nil,
		" , |":                      nil,
		"a":                         {{{Name: "a"}}},
		"a:any (>= 1:2.0~b), c":     {{{"a", ">=", "1:2.0~b"}}, {{Name: "c"}}},
		"a(<<2)|b ( = 3 ) | c:i386": {{{"a", "<<", "2"}, {"b", "=", "3"}, {Name: "c"}}},
	} {
		equal(t, field, parseRelations(field), want)
	}
}

func TestAPackageSatisfiesARelationByItsNameOrAProvidedOne(t *testing.T) {
	p := ParsePackage("Package: a\nVersion: 2\nProvides: plain, exact (= 5)\n")
	for relation, want := range map[string]bool{
		"a": true, "b": false, "a (= 2)": true, "a (= 3)": false,
		"a (<< 2)": false, "a (<< 3)": true, "a (<= 2)": true, "a (< 2)": true, "a (<= 1)": false,
		"a (>> 2)": false, "a (>> 1)": true, "a (>= 2)": true, "a (> 2)": true, "a (>= 3)": false,
		"plain": true, "plain (<= 2)": false, "exact": true, "exact (>= 5)": true, "exact (= 2)": false,
	} {
		equal(t, relation, p.Satisfies(parseRelations(relation)[0][0]), want)
	}
}

func TestAContinuationLineIsNotParsedAsAField(t *testing.T) {
	fields := Fields("Package: a\nDescription: short\n Version: 9\nVersion: 1:2\nEmpty:\n")
	equal(t, "Version", fields["Version"], "1:2")
	equal(t, "the number of fields", len(fields), 4)
}

func TestTheSearchForStillNeededPackagesIgnoresVersionsAndArchitectures(t *testing.T) {
	for _, c := range []struct {
		app  string
		want map[string]string
	}{
		{"Recommends: a", map[string]string{}},
		{"Depends: missing", map[string]string{}},
		{"Depends: a | stays", map[string]string{}},
		{"Depends: a:i386 (>= 9)", map[string]string{"a": "app"}},
		{"Depends: virtual (>= 9)", map[string]string{"a": "app"}},
		{"Pre-Depends: c", map[string]string{"c": "app", "b": "c"}},
		{"Pre-Depends: a\nDepends: b | a", map[string]string{"a": "app", "b": "app"}},
	} {
		all := Inventory{}
		for name, fields := range map[string]string{
			"app": c.app, "stays": "", "a": "Provides: virtual", "b": "Provides: virtual", "c": "Depends: b",
		} {
			all[name] = ParsePackage("Package: " + name + "\nVersion: 1\n" + fields)
		}
		equal(t, c.app, all.Needed([]string{"a", "b", "c"}), c.want)
	}
}

func TestAPackageBreaksWhenTheLastProviderOfADependencyIsRemoved(t *testing.T) {
	for depends, want := range map[string]map[string]string{
		"stays":            {},
		"missing":          {},
		"a (>= 2)":         {},
		"a | stays":        {},
		"b | a":            {"app": "a"},
		"a | stays (>= 2)": {"app": "a"},
	} {
		all := map[string]*Package{}
		for name, fields := range map[string]string{"app": "Depends: " + depends, "stays": "", "a": "Depends: b", "b": ""} {
			all[name] = ParsePackage("Package: " + name + "\nVersion: 1\n" + fields)
		}
		equal(t, depends, NewGraph(all).Broken(map[string]bool{"a": true, "b": true}), want)
	}
}

func TestTheDependencyWalkFollowsOnlyEdgesThatTheCallerAccepts(t *testing.T) {
	all := map[string]*Package{}
	for name, fields := range map[string]string{
		"app": "Depends: virtual, refused\nSuggests: doc", "lib": "Provides: virtual\nDepends: app",
		"refused": "Depends: behind", "behind": "", "doc": "",
	} {
		all[name] = ParsePackage("Package: " + name + "\n" + fields)
	}
	depends := func(p *Package) [][]Relation { return p.Depends }
	reached := NewGraph(all).Reach([]string{"app", "unknown"}, depends, func(_, to string, _ Relation) bool { return to != "refused" })
	equal(t, "reached", reached, map[string]bool{"app": true, "unknown": true, "lib": true})
}
