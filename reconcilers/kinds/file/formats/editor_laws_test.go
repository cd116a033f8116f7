package formats

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// keepLawsBesideHandEdit holds an edit to the laws of one edit. byHand makes the same change to the text before and after the
// edit, and the undo must lead from one result to the other.
func keepLawsBesideHandEdit(t *rapid.T, format, text string, w Wish, byHand func(string) string) string {
	f := editorAsFormat(format)
	out, receipt, err := f.Put([]byte(text), w)
	if err != nil {
		t.Fatalf("%s in %q: %v", wishText(w), text, err)
	}
	if receipt == nil {
		return text
	}
	keepBack(t, f, []byte(text), w, out, receipt)
	if back := f.Peel([]byte(byHand(string(out))), w, receipt); string(back) != byHand(text) {
		t.Fatalf("%s, undone in\n%s\ngives\n%s\nwant\n%s", wishText(w), byHand(string(out)), back, byHand(text))
	}
	return string(out)
}

func replacing(old, now string) func(string) string {
	return func(text string) string { return strings.Replace(text, old, now, 1) }
}

// A listLayout writes a list at the key l, between the keys above and below.
type listLayout struct{ format, dialect, key, open, item, between, close string }

func (l listLayout) text(items []string) string {
	written := make([]string, len(items))
	for i, item := range items {
		written[i] = fmt.Sprintf(l.item, item)
	}
	return l.open + strings.Join(written, l.between) + l.close
}

func drawNames(t *rapid.T) []string {
	names := rapid.Permutation([]string{"aa", "bb", "cc", "dd", "mine"}).Draw(t, "names")
	return names[:max(slices.Index(names, "mine")+1, rapid.IntRange(2, 5).Draw(t, "count"))]
}

func drawHandEdit(t *rapid.T) func(string) string {
	return replacing(rapid.SampledFrom([]string{"above", "below", "mine"}).Draw(t, "changed by hand"), "theirs")
}

func TestARemovedMemberComesBackToTheByte(t *testing.T) {
	layouts := []listLayout{
		{"json", "", "l", `{"above": 1, "l": [`, `"%s"`, ", ", `], "below": 1}`},
		{"json", "", "l", "{\n  \"above\": 1,\n  \"l\": [\n", `    "%s"`, ",\n", "\n  ],\n  \"below\": 1\n}\n"},
		{"yaml", "", "l", "above: 1\nl:\n", "  - '%s' # why\n", "", "below: 1\n"},
		{"yaml", "", "l", "above: 1\nl: [ ", "%s", ", ", " ]\nbelow: 1\n"},
		{"toml", "", "l", "above = 1\nl = [\n", "  '%s', # why\n", "", "]\nbelow = 1\n"},
		{"toml", "", "l", "above = 1\nl = [", `"%s"`, ",", "]\nbelow = 1\n"},
		{"ini", "systemd", "S.l", "[S]\nabove=1\n", "l = %s\n", "", "below=1\n"},
		{"keyword", "", "l", "above 1\n", "l\t%s\n", "", "below 1\n"},
	}
	rapid.Check(t, func(t *rapid.T) {
		l, names := rapid.SampledFrom(layouts).Draw(t, "layout"), drawNames(t)
		member := rapid.SampledFrom([]string{"aa", "bb", "cc"}).Draw(t, "member")
		out := keepLawsBesideHandEdit(t, l.format, l.text(names), on(l.dialect, l.key, Wish{Member: true, Absent: true, Value: member}), drawHandEdit(t))
		if want := l.text(slices.DeleteFunc(names, func(name string) bool { return name == member })); out != want {
			t.Fatalf("got %q, want %q", out, want)
		}
	})
}

func TestADrawnWordComesAndGoesToTheByte(t *testing.T) {
	layouts := []listLayout{
		{"env", "shell", "OPTS", "above=1\nOPTS=\"$OPTS ", "%s", " ", "\"\nbelow=1\n"},
		{"env", "pam_env", "PATH", "above=1\nPATH=\"", "%s", ":", "\"\nbelow=1\n"},
		{"ini", "postgresql", "l", "above = 1\nl = '", "%s", ", ", "' # why\nbelow = 1\n"},
		{"ini", "postfix", "l", "above = 1\nl = ", "%s", ", ", "\nbelow = 1\n"},
		{"ini", "systemd", "S.After", "[S]\nabove=1\n", "After=%s\n", "", "below=1\n"},
		{"ini", "systemd", "S.SystemCallFilter", "[S]\nabove=1\nSystemCallFilter=~", "%s", " ", "\nbelow=1\n"},
		{"ini", "fail2ban", "S.logpath", "[S]\nabove = 1\nlogpath = ", "%s", "\n          ", "\nbelow = 1\n"},
		{"keyword", "sshd", "AllowUsers", "above 1\nAllowUsers ", "%s", " ", "\nbelow 1\n"},
		{"yaml", "", "l", "above: 1\nl: ", "%s", " ", "\nbelow: 1\n"},
	}
	rapid.Check(t, func(t *rapid.T) {
		l, names := rapid.SampledFrom(layouts).Draw(t, "layout"), drawNames(t)
		w := rapid.SampledFrom([]Wish{{Word: "aa"}, {Word: "aa", Absent: true}, {Word: "a2", Prefix: "a"}, {Word: "a", Prefix: "a", Absent: true}}).Draw(t, "wish")
		byHand := drawHandEdit(t)
		if len(names) == 2 && w.Absent { // the word would lose its only neighbour
			byHand = replacing("above", "theirs")
		}
		out := keepLawsBesideHandEdit(t, l.format, l.text(names), on(l.dialect, l.key, w), byHand)
		for _, name := range append(names, w.Word) {
			isWanted := (name == w.Word && !w.Absent) || !strings.HasPrefix(name, "a")
			if name != "a" && strings.Contains(out, name) != isWanted {
				t.Fatalf("%s of %q gives %q", wishText(w), l.text(names), out)
			}
		}
	})
}

func TestAnItemThatIsChosenByAFieldIsFoundWhereverItMoves(t *testing.T) {
	layouts := []listLayout{
		{"yaml", "", "", "l:\n", "  - name: %s\n    n: 1\n", "", ""},
		{"json", "", "", `{"l": [`, `{"name": "%s", "n": 1}, `, "", `{"name": "last"}]}`},
		{"toml", "", "", "top = 1\n", "[[l]]\nname = '%s'\nn = 1\n", "", ""},
		{"toml", "", "", "l = [\n", "  { name = '%s', n = 1 },\n", "", "]\n"},
	}
	rapid.Check(t, func(t *rapid.T) {
		l, names := rapid.SampledFrom(layouts).Draw(t, "layout"), drawNames(t)
		w := rapid.SampledFrom([]Wish{
			{Steps: steps("n"), Value: number("2")}, {Steps: steps("m"), Value: "new"}, {Steps: steps("n"), Absent: true}, {Absent: true},
		}).Draw(t, "wish")
		name := rapid.SampledFrom(names[1:]).Draw(t, "item")
		w.Steps = append([]Step{{Name: "l"}, {Where: map[string]any{"name": name}}}, w.Steps...)
		if out := keepLawsBesideHandEdit(t, l.format, l.text(names), w, replacing(l.open, l.open+fmt.Sprintf(l.item, "theirs"))); out == l.text(names) {
			t.Fatalf("%s changes nothing", wishText(w))
		}
	})
}

func TestABareKeywordComesAndGoesToTheByte(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := "above 1\n" + rapid.SampledFrom([]string{"", "flag\n", "flag  1 2\n", "\tflag # why\n", "#flag\n"}).Draw(t, "line") + "below 1\n"
		w := rapid.SampledFrom([]Wish{{}, {Value: "x"}, {Absent: true}}).Draw(t, "wish")
		keepLawsBesideHandEdit(t, "keyword", text, on("", "flag", w), drawHandEdit(t))
	})
}
