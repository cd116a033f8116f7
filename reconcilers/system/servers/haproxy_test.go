package servers

import (
	"strings"
	"testing"
)

func changeOfTexts(unit, before, after string) *Change {
	syntax := OfUnit(unit).Load.Syntax
	return &Change{Unit: unit, Before: syntax("", before), After: syntax("", after), IsLoaded: func(string) bool { return true }}
}

func TestHAProxysServersDifferFromItsFileOnlyAfterAnOperatorsCommand(t *testing.T) {
	const (
		file  = "backend app\n  server one 192.0.2.1:80 weight 5 check\n"
		ready = "4 app 1 one 192.0.2.1 2 0 5 5 0 1 0 2 6 0 0 0 - 80 - 0 0 - - 0"
	)
	with := func(old, now string) string { return strings.Replace(ready, old, now, 1) }
	for _, c := range []struct {
		name, after, state string
		isChanged          bool
	}{
		{"ready", file, ready, false},
		{"down", file, with("2 0 5 5", "0 0 5 5"), false},
		{"disabled in the file", file, with("2 0 5 5", "0 5 5 5"), false},
		{"drained, and removed by the run", "backend app\n", with("2 0 5 5", "2 8 5 5"), false},
		{"moved by the run", strings.Replace(file, ":80", ":81", 1), ready, false},
		{"drained", file, with("2 0 5 5", "2 8 5 5"), true},
		{"in maintenance", file, with("2 0 5 5", "0 1 5 5"), true},
		{"enabled against the file", file, with("2 0 5 5", "2 4 5 5"), true},
		{"weighed", file, with("5 5", "3 5"), true},
		{"unchecked", file, with("2 6 0", "2 2 0"), true},
		{"moved", file, with("192.0.2.1", "192.0.2.2"), true},
		{"added", file, ready + "\n" + with("one", "two"), true},
		{"deleted", file, "", true},
	} {
		isChanged, err := haproxyHasChangedProxies(changeOfTexts("haproxy", file, c.after), func(command string) ([]string, error) {
			if command == "show servers state" {
				return strings.Split(strings.TrimSpace("1\n# be_id be_name\n"+c.state), "\n"), nil
			}
			return []string{"# pxname,svname", "site,FRONTEND,OPEN,"}, nil
		})
		if err != nil || isChanged != c.isChanged {
			t.Errorf("%s: got %t, %v", c.name, isChanged, err)
		}
	}
}

func TestHAProxysErrorMessageIsNoAnswer(t *testing.T) {
	denied := func(string) ([]string, error) { return []string{"Permission denied"}, nil }
	for _, question := range []func(*Change, haproxyConsole) (bool, error){haproxyHasChangedProxies, haproxyHasChangedPatterns} {
		if _, err := question(changeOfTexts("haproxy", "", ""), denied); err == nil {
			t.Error("the question has no error")
		}
	}
}

func TestHAProxyCountsThePatternsOfAnACLsLine(t *testing.T) {
	c := changeOfTexts("haproxy", "frontend site\n  acl private path -i -m beg /a /b\n", "")
	if haproxyHasGrown(c, "", "2", "2") || !haproxyHasGrown(c, "", "2", "3") {
		t.Error("the line has two patterns")
	}
}
