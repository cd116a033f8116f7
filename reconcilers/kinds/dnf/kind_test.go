package dnf

import (
	"strings"
	"testing"

	"golem/reconcilers/system/libdnf"
	"golem/scrolls"
)

func TestAVersionMatchesAsDnfShowsIt(t *testing.T) {
	installed := versions{libdnf.Package{Name: "tool", Version: "1:2.10-3.el9", Arch: "x86_64"}}
	for version, want := range map[string]bool{
		"2.10": true, "2.10-3.el9": true, "1:2.10": true, "1:2.10-3.el9": true, "2.*": true, "2.10-*": true, "2.10-3*": true,
		"2.1": false, "2": false, "2.10-3": false, "0:2.10": false, "2.1-*": false, "2x10": false,
	} {
		if problems := check(scrolls.Attrs{"name": "tool", "version": version}); len(problems) > 0 {
			t.Errorf("%s is refused: %v", version, problems)
		}
		if got := len(installed.fitting(version)) > 0; got != want {
			t.Errorf("%s fits: %v", version, got)
		}
	}
}

func TestABadArgumentGetsOneProblemThatSaysWhatToWrite(t *testing.T) {
	for _, c := range []struct {
		attrs scrolls.Attrs
		want  string
	}{
		{scrolls.Attrs{"name": ""}, "variable"},
		{scrolls.Attrs{"name": "curl git"}, `name = ["curl", "git"]`},
		{scrolls.Attrs{"name": "nginx = 1.2"}, `version = "1.2"`},
		{scrolls.Attrs{"name": "@Development Tools"}, "dnf group info"},
		{scrolls.Attrs{"name": "/tmp/x.rpm"}, "only from repositories"},
		{scrolls.Attrs{"name": "-y"}, "begins with a letter"},
		{scrolls.Attrs{"name": "php*"}, `ensure = "absent"`},
		{scrolls.Attrs{"name": "*", "ensure": "absent"}, "nearly every package"},
		{scrolls.Attrs{"name": "gpg-pubkey"}, "gpgkey"},
		{scrolls.Attrs{"name": "nginx", "version": ">= 1"}, "as dnf shows it"},
		{scrolls.Attrs{"name": "nginx", "version": ""}, "as dnf shows it"},
		{scrolls.Attrs{"name": "nginx", "ensure": "gone"}, `"absent"`},
	} {
		if problems := check(c.attrs); len(problems) != 1 || !strings.Contains(problems[0].Detail, c.want) {
			t.Errorf("%v: got %v, want one problem with %q", c.attrs, problems, c.want)
		}
	}
}
