package servers

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func emptyHost(t *testing.T) *host.Host {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

// filesIn reads "FILE: SETTING, SETTING; FILE: …".
func filesIn(text string) (all Settings) {
	for part := range strings.SplitSeq(text, "; ") {
		file, lines, _ := strings.Cut(part, ": ")
		for _, s := range wordSyntax("", strings.ReplaceAll(lines, ", ", "\n")) {
			s.File, s.Target = file, file
			all = append(all, s)
		}
	}
	return all
}

func TestAVerdictFallsOnTheFileWithTheSetting(t *testing.T) {
	server := &Server{Settings: "/etc/main", Load: Load{
		Reloads: "greeting key log* include",
		Starts:  []Start{{Names: "port", FilesOf: "key", Files: "/env*"}, {Names: "engine", BreaksReload: true}},
	}}
	for _, c := range []struct{ before, after, changed, want string }{
		{"a: port 1, greeting x; b: loglevel 1", "a: port 1, greeting y; b: loglevel 2", "a b", ""},
		{"a: port 1; b: greeting x", "a: port 2; b: greeting y", "a b", "a 2 port"},
		{"a: port 1; b: port 2", "a: port 1; b: port 3", "a b", "b 2 port"},
		{"a: port 1; b: greeting x", "b: greeting x, port 1", "a b", ""},
		{"a: port 1, port 2", "a: port 2, port 1", "a", "a 2 port"},
		{"a: port 1", "a: greeting x", "a", "a 2 port"},
		{"a: greeting x", "a: include c; c: port 1", "a", "a 2 port"},
		{"a: greeting x", "a: exotic 1, port 1, Engine z", "a", "a 3 Engine"},
		{"a: greeting x", "a: greeting x; b: exotic 1", "a b", "b 1 exotic"},
		{`a: key "link"`, `a: key "link"`, "/real /other", "/real 2 key"},
		{"", "", "/envvars", "/envvars 2 "},
	} {
		resolve := strings.NewReplacer("/etc/link", "/real").Replace
		verdicts := server.Verdicts(&Change{Before: filesIn(c.before), After: filesIn(c.after), Files: strings.Fields(c.changed), Resolve: resolve})
		var got []string
		for _, file := range slices.Sorted(maps.Keys(verdicts)) {
			got = append(got, fmt.Sprint(file, " ", int(verdicts[file].Need), " ", verdicts[file].Setting))
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("from %q to %q: %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

func TestAQuestionWithoutAnAnswerIsNeverHarmless(t *testing.T) {
	silence := errors.New("no answer")
	unanswered := Cost{Loss: "forgets a ban", While: "it has `one`", Applies: func(*Change) (bool, error) { return false, silence }}
	server := &Server{Load: Load{Starts: []Start{{Find: func(*Change) ([]Setting, error) { return nil, silence }}}, Costs: []Cost{unanswered}}}
	c := &Change{Files: []string{"a"}}
	if v := server.Verdicts(c)["a"]; v.Need != MayNeedStart || !errors.Is(v.Err, silence) {
		t.Errorf("the verdict is %+v", v)
	}
	if got := server.PriceOf(c).Sentence(); got != "A reload forgets a ban if it has one, and golem could not ask the server: no answer." {
		t.Error(got)
	}
	server.Load.Costs = append(server.Load.Costs, Cost{Loss: "ends a request", Cure: "wait on"})
	if got := server.PriceOf(c).Sentence() + server.PriceOf(c).Advice(); !strings.HasPrefix(got, "A reload ends a request. Once the server runs with wait on") {
		t.Errorf("a certain cost does not come first: %s", got)
	}
}

func TestASettingProtectsClientsOnlyOnceItIsLoaded(t *testing.T) {
	c := &Change{Before: filesIn("old: wait 1, drain 1; new: wait 2"), IsLoaded: func(file string) bool { return file == "old" }}
	for name, want := range map[string]bool{"drain": true, "wait": false, "other": false} {
		if _, got := c.Running(name); got != want {
			t.Errorf("the server runs with %s: %t", name, got)
		}
	}
}

func TestEachDescriptionIsWhole(t *testing.T) {
	names := map[string]bool{"": true}
	for _, s := range All() {
		if names[s.Name] {
			t.Errorf("%q is no name of its own", s.Name)
		}
		names[s.Name] = true
		for glob := range strings.FieldsSeq(strings.Join([]string{s.Units, s.Packages, s.Settings}, " ")) {
			if _, err := path.Match(glob, ""); err != nil {
				t.Errorf("%s: %q: %v", s.Name, glob, err)
			}
		}
		if s.Units != "" && OfUnit(s.UnitFor("8.2")) != s && s.Settings != "" {
			t.Errorf("another description has the unit of %s", s.Name)
		}
		namesSettings := slices.ContainsFunc(s.Load.Starts, func(start Start) bool { return start.Names+start.FilesOf != "" })
		if s.Load.Syntax == nil && (namesSettings || s.Load.Reloads != "") {
			t.Errorf("%s names settings, and has no syntax", s.Name)
		}
		for _, cost := range s.Load.Costs {
			if (cost.While == "") != (cost.Applies == nil) {
				t.Errorf("%s: %q needs both While and Applies, or neither", s.Name, cost.Loss)
			}
		}
	}
}
