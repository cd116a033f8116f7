package upgrade

import (
	"strings"
	"testing"

	"golem/reconcilers/system/dpkg"
)

// entries makes a status file of lines like "tool 1 install ok installed".
func entries(lines ...string) dpkg.Entries {
	var text string
	for _, line := range lines {
		words := strings.SplitN(line, " ", 3)
		text += "Package: " + words[0] + "\nStatus: " + words[2] + "\nArchitecture: all\nVersion: " + words[1] + "\n\n"
	}
	return dpkg.ParseEntries("amd64", text)
}

func TestProgressCountsUnpackedAndConfiguredPackages(t *testing.T) {
	r := Record{Packages: []Package{{"a", "1", "2"}, {"b", "1", "2"}, {"c", "1", "2"}, {"d", "", "1"}, {"e", "1", ""}}}
	text, tenths := r.progress(entries("a 2 install ok installed", "b 2 install ok unpacked", "c 1 install ok installed"))
	if want := "3 of 5 packages are unpacked, 2 are set up"; text != want || tenths != 5 {
		t.Errorf("the progress is %q, %d tenths", text, tenths)
	}
}

func TestARollbackRestoresDpkgStatusEntriesButKeepsLaterChanges(t *testing.T) {
	const ok = " install ok installed"
	s := status{
		before: entries("back 1"+ok, "held 1"+ok, "vanished 1"+ok, "triggered 1"+ok, "upgraded 1"+ok, "purged 1"+ok, "loader 1"+ok),
		after:  entries("back 2"+ok, "held 2"+ok, "new 1"+ok, "triggered 1"+ok, "upgraded 1"+ok, "purged 1"+ok, "loader 2"+ok),
		now: entries("back 2"+ok, "held 2 hold ok installed", "new 1"+ok, "triggered 1 install ok triggers-pending", "upgraded 2"+ok,
			"loader 2"+ok, "later 1"+ok),
	}
	got := s.merged(map[string]bool{"back": true, "held": true, "new": true}, map[string]bool{"loader": true})
	want := entries("back 1"+ok, "held 1 hold ok installed", "vanished 1"+ok, "triggered 1"+ok, "upgraded 2"+ok, "loader 2"+ok, "later 1"+ok)
	if got.Text() != want.Text() {
		t.Errorf("the status is\n%s\nwant\n%s", got.Text(), want.Text())
	}
}
