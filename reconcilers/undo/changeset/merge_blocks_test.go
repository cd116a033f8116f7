package changeset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

func TestUndoRemovesAnAddedMultilineBlockWholeOrNotAtAll(t *testing.T) {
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
		"another one before it":           {bundle("x"), bundle("x", "a"), bundle("x", "z", "a"), bundle("x", "z"), false},
		"another one after it":            {bundle("x"), bundle("x", "a"), bundle("x", "a", "z"), bundle("x", "z"), false},
		"its neighbour is gone":           {bundle("x", "y"), bundle("x", "a", "y"), bundle("x", "a"), bundle("x"), false},
		"another one is in its place":     {bundle("x"), bundle("x", "a"), bundle("x", "z"), bundle("x", "z"), true},
		"the same in an empty file":       {"", bundle("a"), bundle("z"), bundle("z"), true},
		"somebody wrote into it":          {"", site, "server {\n  listen 80;\n  mine;\n}\n", "server {\n  listen 80;\n  mine;\n}\n", true},
		"both edit one block":             {site, "server {\n  listen 81;\n}\n", "server {\n  listen 81;\n  mine;\n}\n", "server {\n  listen 80;\n  mine;\n}\n", false},
		"theirs begins alike":             {"[p]\nk=a\n", "[p]\nk=b\non\n", "[p]\nk=c\non\n", "[p]\nk=c\non\n", true},
		"an indented line after ours":     {"", "ours\n", "ours\n theirs\n", " theirs\n", false},
		"a form that golem does not know": {"do\na\nod\n", "", "do\nz\nod\n", "do\nz\nod\ndo\na\nod\n", false},
		"an equal line of other parts":    {"[a]\nx\n", "[a]\n  on\nx\n", "[a]\nx\n[b]\n  on\n", "[a]\nx\n[b]\n  on\n", false},
	} {
		got, clashes := mergeLines([]byte(c.before), []byte(c.after), []byte(c.now))
		if string(got) != c.want || (len(clashes) > 0) != c.isNamed {
			t.Errorf("%s: %q with clashes %v, want %q", name, got, clashes, c.want)
		}
	}
}

func TestUndoRemovesOnlyTheDpkgDiversionThatTheProgramAdded(t *testing.T) {
	const list = "var/lib/dpkg/diversions"
	tr := newTree(t, "mkdir -p var/lib/dpkg; : > "+list)
	tr.install("app", `printf '/a\n/a.distrib\n:\n' >> `+list)
	tr.sh(`printf '/b\n/b.distrib\n:\n/a\n/a.distrib\n:\n/c\n/c.distrib\n:\n' > ` + list)
	tr.undo("app", Remove)
	if got, want := tr.files()["/"+list], "/b\n/b.distrib\n:\n/c\n/c.distrib\n:\n"; got != want {
		t.Errorf("the list holds %q, want %q", got, want)
	}
}

func TestUndoLeavesAPAMStackAloneIfItWasRewrittenSince(t *testing.T) {
	const stack = "etc/pam.d/common-auth"
	tr := newTree(t, "mkdir etc/pam.d; echo 'auth success=1 unix' > "+stack)
	tr.install("app", `printf 'auth success=2 unix\nauth success=1 one\n' > `+stack)
	tr.sh(`printf 'auth success=2 unix\nauth success=1 two\n' > ` + stack)
	said := tr.undo("app", Remove)
	if got := tr.files()["/"+stack]; got != "auth success=2 unix\nauth success=1 two\n" || !strings.Contains(said, stack+" stays") {
		t.Errorf("the stack is %q, and the plan says %q", got, said)
	}
}

// blockForms are blocks in which most lines repeat. NAME tells one from another, and MORE stands for any number of equal lines.
var blockForms = []struct{ text, more string }{
	{"-----BEGIN CERTIFICATE-----\nMII\nNAME\nMORE-----END CERTIFICATE-----\n", "AAAA\n"},
	{"server {\n  listen 80;\n  name NAME;\nMORE}\n", "  location / {\n    deny all;\n  }\n"},
	{"/var/log/NAME\n{\nweekly\nMORE}\n", "compress\n"},
	{"[NAME]\nenabled = 1\nMORE\n", "port = 1\n"},
	{"[Peer]\nKey = NAME\nMORE", "Keep = 25\n"},
	{"Host NAME\n  User git\nMORE", "  Port 22\n"},
	{"<VirtualHost *:80>\n  Name NAME\nMORE</VirtualHost>\n", "  Root /srv\n"},
	{"Types: deb\nURIs: NAME\nMORE\n", "Suites: stable\n"},
}

// editBlocks adds blocks at random places, and drops some if it may.
func editBlocks(t *rapid.T, form int, blocks []string, author string, drops bool) (all []string) {
	for i := range len(blocks) + 1 {
		for k := range rapid.IntRange(0, 2).Draw(t, author+" adds") {
			more := strings.Repeat(blockForms[form].more, rapid.IntRange(0, 2).Draw(t, "length"))
			all = append(all, strings.NewReplacer("NAME", fmt.Sprintf("%s%d.%d", author, i, k), "MORE", more).Replace(blockForms[form].text))
		}
		if i < len(blocks) && (!drops || rapid.Bool().Draw(t, author+" keeps")) {
			all = append(all, blocks[i])
		}
	}
	return all
}

func TestLawUndoingAnEditNeverSplitsOrDuplicatesAMultilineBlock(t *testing.T) {
	defer steady.Cases(1000, 50000)()
	rapid.Check(t, func(t *rapid.T) {
		form, othersDrop := rapid.IntRange(0, len(blockForms)-1).Draw(t, "form"), rapid.Bool().Draw(t, "others drop")
		before := editBlocks(t, form, editBlocks(t, form, nil, "old", false), "found", false)
		after := editBlocks(t, form, before, "ours", true)
		now := editBlocks(t, form, after, "theirs", othersDrop)
		text := func(blocks []string) []byte { return []byte(strings.Join(blocks, "")) }
		merged, clashes := mergeLines(text(before), text(after), text(now))

		var got []string
		known := slices.Concat(before, now)
		for rest := strings.TrimSpace(string(merged)); rest != ""; {
			i := slices.IndexFunc(known, func(block string) bool { return strings.HasPrefix(rest, strings.TrimSpace(block)) })
			if i < 0 || slices.Contains(got, known[i]) {
				t.Fatalf("of %q, %q and %q, a block is torn or doubled at %q", before, after, now, rest)
			}
			got, rest = append(got, known[i]), strings.TrimSpace(rest[len(strings.TrimSpace(known[i])):])
		}
		if strings.Count(string(merged), "\nTypes:") != strings.Count("\n"+string(merged), "\n\nTypes:") {
			t.Fatalf("two paragraphs have run together in %q", merged)
		}
		for _, block := range known {
			isOurs, isThere := strings.Contains(block, "ours"), slices.Contains(got, block)
			mustBeThere := !isOurs && (slices.Contains(now, block) || (!othersDrop && len(clashes) == 0))
			if (mustBeThere && !isThere) || (isOurs && isThere && len(clashes) == 0) {
				t.Fatalf("of %q, %q and %q, %q is wrong in %q", before, after, now, block, got)
			}
		}
		if isParagraphs := form == len(blockForms)-1; len(clashes) > 0 && !othersDrop && !isParagraphs {
			t.Fatalf("others only added to %q, and the lines %v of %q clash", after, clashes, now)
		}
	})
}

func TestAFileWithAGeneratedHeaderIsNeverMerged(t *testing.T) {
	const heading = "# Generated by a tool. DO NOT EDIT.\n"
	tr := newTree(t, "printf '"+heading+"' > etc/menu")
	tr.install("app", "echo app >> etc/menu")
	tr.sh("echo later >> etc/menu")
	said := tr.undo("app", Remove)
	if got := tr.files()["/etc/menu"]; got != heading+"app\nlater\n" || !strings.Contains(said, "/etc/menu stays") {
		t.Errorf("the menu is %q, and the plan says %q", got, said)
	}
}
