package changeset

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
)

func TestAMergeRevertsOnlyTheLinesThatTheProgramChanged(t *testing.T) {
	for name, c := range map[string]struct {
		before, after, now, want string
		clashes                  []int
	}{
		"a line after it":        {"a\n", "a\nours\n", "a\nours\ntheirs\n", "a\ntheirs\n", nil},
		"a line before it":       {"a\n", "a\nours\n", "theirs\na\nours\n", "theirs\na\n", nil},
		"what we removed":        {"a\nb\nc\n", "a\nc\n", "a\nc\nd\n", "a\nb\nc\nd\n", nil},
		"we removed the last":    {"a\nb\n", "a\n", "a\nd\n", "a\nb\nd\n", nil},
		"they put it back":       {"a\nb\nc\n", "a\nc\n", "a\nc\nb\n", "a\nc\nb\n", nil},
		"ours is gone by now":    {"a\n", "a\nours\n", "a\n", "a\n", nil},
		"ours was moved":         {"a\nb\nc\n", "a\nb\nc\nours\n", "ours\na\nb\nc\nd\n", "a\nb\nc\nd\n", nil},
		"ours was rewritten":     {"a\n", "a\nours\n", "a\ntheirs\n", "a\ntheirs\n", []int{2}},
		"we created it":          {"", "ours\n", "ours\nmine\n", "mine\n", nil},
		"no final newline":       {"a\nb", "x\na\nb", "x\ny\na\nb", "y\na\nb", nil},
		"CRLF":                   {"a\r\n", "a\r\nours\r\n", "a\r\nours\r\ntheirs\r\n", "a\r\ntheirs\r\n", nil},
		"they restored the line": {"Port 22\n", "Port 2\n", "Port 22\nx\n", "Port 22\nx\n", nil},
		"a clash costs no other line": {
			"#Port 22\nX yes\nY yes\n", "Port 2\nX no\nY yes\n", "Port 3\nX no\nY no\n", "Port 3\nX yes\nY no\n", []int{1},
		},
	} {
		got, clashes := mergeLines([]byte(c.before), []byte(c.after), []byte(c.now))
		if string(got) != c.want || !slices.Equal(clashes, c.clashes) {
			t.Errorf("%s: %q with clashes %v, want %q with %v", name, got, clashes, c.want, c.clashes)
		}
	}
}

// edit changes, drops and adds random lines. Each new line is unique, and begins with a word.
func edit(t *rapid.T, lines []string, word string) []string {
	var all []string
	for i, line := range append(slices.Clone(lines), "") {
		switch rapid.IntRange(0, 5).Draw(t, word) {
		case 0:
			all = append(all, word+strings.Repeat("+", i), line)
		case 1:
			all = append(all, word+strings.Repeat("+", i))
		case 2:
		default:
			all = append(all, line)
		}
	}
	return slices.DeleteFunc(all, func(line string) bool { return line == "" })
}

func TestLawUndoingAnInstallersEditRemovesItsLinesAndKeepsEveryoneElses(t *testing.T) {
	defer steady.Cases(300, 5000)()
	rapid.Check(t, func(t *rapid.T) {
		before := edit(t, strings.Fields("a b c d e f g h"), "found")
		after := edit(t, before, "ours")
		now := edit(t, after, "theirs")
		text := func(lines []string) []byte { return joinLines(lines, nil, nil, nil) }
		merged, _ := mergeLines(text(before), text(after), text(now))
		got := splitLines(merged)
		for _, line := range now {
			if strings.HasPrefix(line, "ours") == slices.Contains(got, line) {
				t.Fatalf("of %q, %q is wrong in %q", now, line, got)
			}
		}
		if untouched, _ := mergeLines(text(before), text(after), text(after)); !slices.Equal(splitLines(untouched), before) {
			t.Fatalf("without others' changes it is %q, and was %q", untouched, before)
		}
	})
}

func TestAccountFilesAreMergedByNameAndField(t *testing.T) {
	for name, c := range map[string]struct{ file, before, after, now, want, clash string }{
		"another field": {
			passwd.PasswdFile, "ann:x:1:1::/h:/bin/bash\n", "ann:x:1:1::/h:/bin/sh\n", "ann:x:1:1:Ann:/h:/bin/sh\ndora:x:2:2::/d:/bin/sh\n",
			"ann:x:1:1:Ann:/h:/bin/bash\ndora:x:2:2::/d:/bin/sh\n", "",
		},
		"a newer password keeps its date": {
			passwd.ShadowFile, "root:a:1:0:9:7:::\n", "root:b:2:0:9:7:::\n", "root:c:2:0:9:7:::\n", "root:c:2:0:9:7:::\n", "root",
		},
		"one more member": {passwd.GroupFile, "adm:x:4:\n", "adm:x:4:svc\n", "adm:x:4:svc,bob\n", "adm:x:4:bob\n", ""},
		"a member that we removed": {
			passwd.GroupFile, "adm:x:4:ann,eve\n", "adm:x:4:eve\n", "adm:x:4:eve,bob\n", "adm:x:4:ann,eve,bob\n", "",
		},
		"a user that goes leaves every group": {passwd.GroupFile, "a:x:4:\n", "a:x:4:\napp:x:9:\n", "a:x:4:app\napp:x:9:\n", "a:x:4:\n", ""},
		"a user that stays":                   {passwd.PasswdFile, "a:x\n", "a:x\ndb:x\napp:x\n", "a:x\ndb:x\napp:x\n", "a:x\ndb:x\n", ""},
		"a user that we removed":              {passwd.PasswdFile, "a:x\nb:x\n", "a:x\n", "a:x\nc:x\n", "a:x\nb:x\nc:x\n", ""},
		"a file of ucf that an upgrade gave another sum": {
			dpkg.UcfSumsFile, "1  /etc/a\n", "1  /etc/a\n2  /etc/ours\n", "4  /etc/theirs\n3  /etc/ours\n1  /etc/a\n", "4  /etc/theirs\n1  /etc/a\n", "",
		},
		"a package": {
			"/var/lib/dpkg/status", "Package: a\n\n", "Package: a\n\nPackage: b\nStatus: ok\n\n", "Package: a\n\nPackage: b\nStatus: ok\n\nPackage: c\nStatus: ok\n\n",
			"Package: a\n\nPackage: c\nStatus: ok\n\n", "",
		},
	} {
		stays := func(name string, _ bool) bool { return name == "db" }
		got, clashes := tables[c.file].merge([]byte(c.before), []byte(c.after), []byte(c.now), []string{"app"}, stays)
		if string(got) != c.want || strings.Join(clashes, ",") != c.clash {
			t.Errorf("%s: %q with clashes %q, want %q with %q", name, got, clashes, c.want, c.clash)
		}
	}
}
