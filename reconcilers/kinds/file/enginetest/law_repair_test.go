package enginetest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// A repairedHost has one file with edits, in which a person changes golem's own text between the runs.
type repairedHost struct {
	*applytest.TempHost
	t    *rapid.T
	path string
	// twin is the file as it would be without golem, and without the changes to golem's text.
	twin string
	// displaced are the words that the person wrote over golem's text.
	displaced []string
}

func newRepairedHost(t *rapid.T, path, found string) *repairedHost {
	h := &repairedHost{TempHost: applytest.NewTempHost(t), t: t, path: path, twin: found}
	t.Cleanup(h.Remove)
	h.write(found)
	return h
}

func (h *repairedHost) read() string {
	data, err := os.ReadFile(h.RootDir + h.path)
	if err != nil {
		h.t.Fatal(err)
	}
	return string(data)
}

func (h *repairedHost) write(text string) {
	h.t.Logf("-- the file --\n%s", text)
	h.WriteFile(h.t, h.path, text)
}

// newWord returns a word for the person to write, which must end up in a backup.
func (h *repairedHost) newWord() string {
	h.displaced = append(h.displaced, fmt.Sprintf("byhand%dx", len(h.displaced)))
	return h.displaced[len(h.displaced)-1]
}

func (h *repairedHost) apply(s *scrolls.Scroll) {
	if h.RunChecked(h.t, s, "run") {
		h.t.Fatalf("golem refuses the scroll on\n%s", h.read())
	}
	h.t.Logf("-- golem leaves --\n%s", h.read())
}

// repair applies a scroll after a change by hand, perhaps after an attempt whose leaves fail their checks.
func (h *repairedHost) repair(scroll func() *scrolls.Scroll) {
	if rapid.IntRange(0, 3).Draw(h.t, "the first attempt fails") == 0 {
		failing := scroll()
		for _, leaf := range failing.Leaves {
			leaf.Policy.Retry.MaxAttempts, leaf.Checks = 1, []*scrolls.Glyph{applytest.CommandCheck("false", leaf.Path)}
		}
		before := h.read()
		if _, err := h.Apply(failing, "run"); err != nil || h.read() != before {
			h.t.Fatalf("the failed repair (%v) leaves\n%s", err, h.read())
		}
	}
	h.apply(scroll())
	h.Settled(h.t, scroll(), "run")
}

// undo undoes all edits, by a destroy or by a rollback to the empty first revision, and compares the file with its twin.
func (h *repairedHost) undo() {
	if rapid.Bool().Draw(h.t, "destroy") {
		h.apply(nil)
	} else {
		back := apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}, Run: state.Run{Command: state.CommandRollback}}
		if report, err := h.ApplyAs(context.Background(), back, nil); err != nil || report.Partial() {
			h.t.Fatalf("roll back: %v %+v", err, applytest.Failures(report))
		}
	}
	if have := h.read(); have != h.twin {
		h.t.Fatalf("the undo leaves\n%s\n-- instead of --\n%s\n%q\n%q", have, h.twin, have, h.twin)
	}
	backups := strings.Join(h.Backups(h.t), "\n")
	for _, word := range h.displaced {
		if !strings.Contains(backups, word) {
			h.t.Fatalf("%s is in no backup: %q", word, backups)
		}
	}
	h.CheckJournal(h.t)
}

// begin makes revision 1, which does not touch the file.
func (h *repairedHost) begin() {
	h.apply(applytest.Leaves([]*scrolls.Glyph{applytest.FileGlyph("/other", "")}))
}

// A setting is a glyph with the lines of the original that it is about. In all texts, KEY stands for a name of its own, and
// VALUE for the version of the scroll.
type setting struct {
	kind  string
	attrs scrolls.Attrs
	// originals are the possible lines of the original file. The texts between two "|" are apart in the file.
	originals []string
	// changes name what a person may do to the glyph's text; see repairedHost.change.
	changes string
}

const (
	block     = "# BEGIN golem KEY\nKEY %s\n# END golem KEY"
	fstabLine = "tmpfs /KEY tmpfs %s 0 0"
)

func lineWith(attrs scrolls.Attrs) scrolls.Attrs {
	attrs["line"] = "KEY VALUE"
	return attrs
}

var settings = []setting{
	{"line", scrolls.Attrs{"line": "KEY v1"}, []string{"", "KEY v1", "#KEY v0"}, "delete comment quote"},
	{"line", scrolls.Attrs{"line": "KEY v1", "match": "KEY v1"}, []string{"#KEY v1|#KEY v1"}, "copy"},
	{"line", lineWith(scrolls.Attrs{"match": "^#?KEY "}), []string{"", "#KEY  default", "KEY v1"}, "value delete comment quote move"},
	{"line", lineWith(scrolls.Attrs{"match": "^KEY ", "after": "^top"}), []string{"", "KEY old", "#KEY v0|KEY v1"}, "value delete comment move"},
	{"line", lineWith(scrolls.Attrs{"match": "^#KEY "}), []string{"", "#KEY default"}, "value delete quote"},
	{"line", lineWith(scrolls.Attrs{"match": "^KEY ", "on_many": "first"}), []string{"", "KEY a|KEY b", "KEY v1|KEY b"}, "value delete prepend"},
	{"line", lineWith(scrolls.Attrs{"match": "^KEY ", "on_many": "last"}), []string{"", "KEY a|KEY b", "KEY a\nKEY b"}, "value delete append"},
	{"line", lineWith(scrolls.Attrs{"match": "^KEY ", "on_many": "all"}), []string{"", "KEY a|KEY b\nKEY c", "KEY v1|KEY b"}, "value delete prepend append"},
	{"line", scrolls.Attrs{"line": "KEY bad", "ensure": "absent"}, []string{"", "KEY bad", "KEY bad|KEY bad"}, "again"},
	{"line", scrolls.Attrs{"match": "^KEY ", "ensure": "absent"}, []string{"", "KEY a|KEY b"}, "prepend append again"},
	{"region", scrolls.Attrs{"name": "KEY", "content": "KEY VALUE"}, []string{"", fmt.Sprintf(block, "old"), fmt.Sprintf(block, "v1")}, "value delete"},
	{
		"fstab",
		scrolls.Attrs{"target": "/KEY", "source": "tmpfs", "type": "tmpfs", "options": "VALUE"},
		[]string{"", "/dev/sdb\t/KEY ext4 defaults 0 2", "tmpfs\t/KEY  tmpfs v1"},
		"value delete comment move",
	},
}

// glyph returns the glyph of a setting with the given name, in a version of the scroll.
func (s setting) glyph(key string, version int) *scrolls.Glyph {
	attrs := maps.Clone(s.attrs)
	for name, text := range attrs {
		attrs[name] = strings.NewReplacer("KEY", key, "VALUE", fmt.Sprint("v", version)).Replace(text.(string))
	}
	if s.kind != "fstab" {
		attrs["path"] = host.Fstab
	}
	return applytest.Glyph(s.kind, attrs)
}

// change changes golem's text for a setting with the given name, as a person or a program would.
func (h *repairedHost) change(s setting, key string) {
	text := h.read()
	own := regexp.MustCompile(`(?m)^(` + key + ` |tmpfs\s+/` + key + `\s+tmpfs )(v\d)(.*)$\n?`)
	first := func(with string) string { // replaces only golem's first line
		at := own.FindStringIndex(text)
		return text[:at[0]] + own.ReplaceAllString(text[at[0]:at[1]], with) + text[at[1]:]
	}
	switch rapid.SampledFrom(strings.Fields(s.changes)).Draw(h.t, "the change of "+key) {
	case "value":
		text = first("${1}" + h.newWord() + "$3\n")
	case "quote":
		text = first("$1 \"$2\"$3\n")
	case "comment":
		text = first("# $0")
	case "delete":
		text = regexp.MustCompile(`(?m)^# (BEGIN|END) golem `+key+"\n").ReplaceAllString(own.ReplaceAllString(text, ""), "")
	case "move":
		text = first("") + own.ReplaceAllString(own.FindString(text), "${1}"+h.newWord()+"$3\n")
	case "prepend":
		text = key + " " + h.newWord() + "\n" + text
	case "append":
		text += key + " " + h.newWord() + "\n"
	case "copy": // a commented copy above golem's line is the person's own, and stays
		comment := "#" + key + " v1\n"
		text, h.twin = comment+first("# $0"), comment+h.twin
	case "again":
		text += key + " bad\n"
	}
	h.write(text)
}

// changeElsewhere changes a line that no glyph is about, or adds one, in the file and in its twin.
func (h *repairedHost) changeElsewhere(round int) {
	lines := regexp.MustCompile(`(?m)^other.*\n`).FindAllString(h.twin, -1)
	line := rapid.SampledFrom(lines).Draw(h.t, "another line")
	with := rapid.SampledFrom([]string{line, strings.Replace(line, "\n", " changed\n", 1), fmt.Sprintf("%snew %d\n", line, round)}).Draw(h.t, "becomes")
	h.twin = strings.Replace(h.twin, line, with, 1)
	h.write(strings.Replace(h.read(), line, with, 1))
}

// After any change by hand to the text of lines, regions and fstab lines, a repair and an undo, the file is the original
// with the changes that others made elsewhere. The displaced text is in a backup.
func TestLawARepairOfLinesNeverChangesTheOriginal(t *testing.T) {
	changed := map[int]bool{} // the settings whose text a person has changed
	applytest.TryLawUntil(t, 36, func() bool { return len(changed) == len(settings) }, func(t *rapid.T) {
		first := rapid.IntRange(0, len(settings)-1).Draw(t, "the first setting")
		changed[first] = true
		chosen := append([]setting{settings[first]}, rapid.SliceOfN(rapid.SampledFrom(settings), 0, 2).Draw(t, "more settings")...)
		keyOf := func(i int) string { return fmt.Sprint("Key", i) }
		found, leafOf := "top\n", make([]int, len(chosen))
		for i, s := range chosen {
			leafOf[i] = rapid.IntRange(0, 1).Draw(t, "leaf")
			for j, lines := range strings.Split(rapid.SampledFrom(s.originals).Draw(t, "original"), "|") {
				found += fmt.Sprintf("other %d %d\n", i, j) + rapid.SampledFrom([]string{"# about\n", "\n"}).Draw(t, "above")
				found += strings.ReplaceAll(strings.TrimPrefix(lines+"\n", "\n"), "KEY", keyOf(i)) + fmt.Sprintf("below %d %d\n", i, j)
			}
		}
		version := 1
		scroll := func() *scrolls.Scroll {
			leaves := make([][]*scrolls.Glyph, 2)
			for i, s := range chosen {
				leaves[leafOf[i]] = append(leaves[leafOf[i]], s.glyph(keyOf(i), version))
			}
			return applytest.Leaves(leaves...)
		}
		h := newRepairedHost(t, host.Fstab, found)
		h.begin()
		h.apply(scroll())
		for round := range rapid.IntRange(1, 3).Draw(t, "rounds") {
			h.changeElsewhere(round)
			for i, s := range chosen {
				if i == 0 || rapid.Bool().Draw(t, "changed") {
					h.change(s, keyOf(i))
				}
			}
			version += rapid.IntRange(0, 1).Draw(t, "the scroll changes, too")
			h.repair(scroll)
		}
		h.undo()
	})
}

// changeEntry changes an entry's key in the file, as a program that reads the format would.
func (h *repairedHost) changeEntry(c *craft, g *scrolls.Glyph) {
	text, wish := h.read(), edit.EntrySetting(g.Attrs)
	switch {
	case wish.Member:
		member := regexp.QuoteMeta(wish.Value.(string))
		h.write(regexp.MustCompile(`(?m)^[^,\[\n]*`+member+`"?\r?\n|, "?`+member+`"?`).ReplaceAllString(text, ""))
		return
	case !wish.Absent && rapid.Bool().Draw(h.t, "deleted"):
		wish.Absent = true
	default:
		wish.Absent, wish.Value = false, h.newWord()
	}
	out, _, err := formats.Formats[c.format].Put([]byte(text), wish)
	if err != nil {
		h.t.Fatalf("change %s by hand in %q: %v", g.Key, text, err)
	}
	if declared := edit.EntrySetting(g.Attrs); declared.Absent {
		if without, _, err := formats.Formats[c.format].Put(out, declared); err != nil || string(without) != text {
			h.t.Skip("the person also added a section or a line ending, which is not golem's to remove")
		}
	}
	h.write(string(out))
}

// The same holds for entries in every format, also for an entry that the original already satisfied.
func TestLawARepairOfEntriesNeverChangesTheOriginal(t *testing.T) {
	for name, c := range crafts {
		t.Run(name, func(t *testing.T) {
			applytest.TryLaw(t, 6, func(t *rapid.T) {
				var list []declared
				for _, i := range rapid.SliceOfNDistinct(rapid.IntRange(0, len(c.entries)-1), 1, 3, rapid.ID).Draw(t, "entries") {
					list = append(list, declared{i: i, version: 1, leaf: rapid.IntRange(0, 1).Draw(t, "leaf")})
				}
				found := rapid.SampledFrom(c.texts).Draw(t, "text")
				if rapid.Bool().Draw(t, "already correct") {
					found = c.firstRun(t, found, list[:1])
				}
				scroll := func() *scrolls.Scroll {
					s := c.scroll(list, "")
					s.Name = "run"
					return s
				}
				h := newRepairedHost(t, craftPath, found)
				h.begin()
				if h.RunChecked(t, scroll(), "run") {
					t.Skip("the text has no room for these entries")
				}
				for range rapid.IntRange(1, 2).Draw(t, "rounds") {
					h.changeEntry(c, c.glyph(list[0]))
					if !c.readable(h.read()) {
						t.Skip("the person broke the file")
					}
					h.repair(scroll)
				}
				h.undo()
			})
		})
	}
}
