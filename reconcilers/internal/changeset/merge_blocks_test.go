package changeset

import (
	"strings"
	"testing"
)

func TestABlockComesOffWholeOrNotAtAll(t *testing.T) {
	bundle := func(names ...string) (text string) {
		for _, name := range names {
			text += "-----BEGIN-----\n" + name + "\n-----END-----\n"
		}
		return text
	}
	const site = "server {\n  listen 80;\n}\n"
	for name, c := range map[string]struct {
		before, after, now, want string
		isNamed                  bool
	}{
		"another one before it":        {bundle("x"), bundle("x", "a"), bundle("x", "z", "a"), bundle("x", "z"), false},
		"another one after it":         {bundle("x"), bundle("x", "a"), bundle("x", "a", "z"), bundle("x", "z"), false},
		"its neighbour is gone":        {bundle("x", "y"), bundle("x", "a", "y"), bundle("x", "a"), bundle("x"), false},
		"another one is in its place":  {bundle("x"), bundle("x", "a"), bundle("x", "z"), bundle("x", "z"), true},
		"the same in an empty file":    {"", bundle("a"), bundle("z"), bundle("z"), true},
		"somebody wrote into it":       {"", site, "server {\n  listen 80;\n  mine;\n}\n", "server {\n  listen 80;\n  mine;\n}\n", true},
		"an equal line of other parts": {"[a]\nx\n", "[a]\n  on\nx\n", "[a]\nx\n[b]\n  on\n", "[a]\nx\n[b]\n  on\n", true},
	} {
		got, clashes := mergeLines([]byte(c.before), []byte(c.after), []byte(c.now))
		if string(got) != c.want || (len(clashes) > 0) != c.isNamed {
			t.Errorf("%s: %q with clashes %v, want %q", name, got, clashes, c.want)
		}
	}
}

func TestDpkgsListsAreMergedByEntry(t *testing.T) {
	const list = "var/lib/dpkg/diversions"
	tr := newTree(t, "mkdir -p var/lib/dpkg; : > "+list)
	tr.install("app", `printf '/a\n/a.distrib\n:\n' >> `+list)
	tr.sh(`printf '/b\n/b.distrib\n:\n/a\n/a.distrib\n:\n/c\n/c.distrib\n:\n' > ` + list)
	tr.undo("app", Remove)
	if got, want := tr.files()["/"+list], "/b\n/b.distrib\n:\n/c\n/c.distrib\n:\n"; got != want {
		t.Errorf("the list holds %q, want %q", got, want)
	}
}

func TestPAMsStackIsNeverMergedByLine(t *testing.T) {
	const stack = "etc/pam.d/common-auth"
	tr := newTree(t, "mkdir etc/pam.d; echo 'auth success=1 unix' > "+stack)
	tr.install("app", `printf 'auth success=2 unix\nauth success=1 one\n' > `+stack)
	tr.sh(`printf 'auth success=2 unix\nauth success=1 two\n' > ` + stack)
	said := tr.undo("app", Remove)
	if got := tr.files()["/"+stack]; got != "auth success=2 unix\nauth success=1 two\n" || !strings.Contains(said, stack+" stays") {
		t.Errorf("the stack is %q, and the plan says %q", got, said)
	}
}
