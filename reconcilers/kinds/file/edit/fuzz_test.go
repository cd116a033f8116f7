package edit

import (
	"bytes"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// FuzzLine holds lines to the law of edits, whatever is in the file and whatever they say.
func FuzzLine(f *testing.F) {
	for _, c := range lineCases {
		beside := port.Str(c.a, "before") + port.Str(c.a, "after")
		f.Add([]byte(c.text), port.Str(c.a, "line"), port.Str(c.a, "match"), beside, port.Str(c.a, "on_many"), port.Absent(c.a), port.Str(c.a, "after") != "", []byte("his\n"), uint16(1))
	}
	f.Fuzz(func(t *testing.T, text []byte, line, match, beside, many string, absent, after bool, his []byte, at uint16) {
		a := scrolls.Attrs{"path": "/p", "line": line}
		set := func(attr, value string) {
			if value != "" {
				a[attr] = value
			}
		}
		set("match", match)
		set("on_many", many)
		if after {
			set("after", beside)
		} else {
			set("before", beside)
		}
		if absent {
			a["ensure"] = "absent"
		}
		fuzzEdit(t, "line", a, text, his, int(at))
	})
}

// FuzzRegion holds regions to it.
func FuzzRegion(f *testing.F) {
	for _, c := range regionCases {
		f.Add([]byte(c.text), "web", port.Str(c.a, "content"), port.Str(c.a, "marker_begin"), port.Str(c.a, "marker_end"), port.Str(c.a, "before"), port.Str(c.a, "indent"), []byte("his\n"), uint16(1))
	}
	f.Fuzz(func(t *testing.T, text []byte, name, content, begin, end, before, indent string, his []byte, at uint16) {
		a := scrolls.Attrs{"path": "/p", "name": name, "content": content, "indent": indent}
		for attr, value := range map[string]string{"marker_begin": begin, "marker_end": end, "before": before} {
			if value != "" {
				a[attr] = value
			}
		}
		fuzzEdit(t, "region", a, text, his, int(at))
	})
}

// fuzzEdit puts and peels: what comes off is what was there, what is put holds and stays,
// and with bytes of a stranger's anywhere nothing panics and none of them is lost.
func fuzzEdit(t *testing.T, kind string, a scrolls.Attrs, text, his []byte, at int) {
	k := kindOf(&scrolls.Glyph{Kind: kind})
	if len(k.Check(a)) > 0 {
		return
	}
	g := &scrolls.Glyph{Kind: kind, Attrs: a, Key: scrolls.MakeKey(kind, k.Identity(a)...)}
	if _, err := k.Edit.Put(g, text, -1); err != nil {
		return
	}
	got, inverse := put(t, g, string(text))
	if back := peel(g, inverse, got); back != string(text) {
		t.Fatalf("%v on %q gave %q", a, text, back)
	}
	at = min(at, len(got))
	changed := []byte(got[:at] + string(his) + got[at:])
	off := k.Edit.Peel(g, inverse, changed)
	for _, one := range bytes.SplitAfter(his, []byte("\n")) {
		whole := startsLine([]byte(got), at) && bytes.HasSuffix(one, []byte("\n"))
		equal := port.Str(a, "line") != "" && bytes.Contains(one, []byte(port.Str(a, "line")))
		if whole && !equal && !bytes.Contains(off.Content, one) && !bytes.Contains(off.Lost, bytes.TrimRight(one, "\r\n")) {
			t.Fatalf("%v on %q, then %q, gave %q and lost his line", a, text, changed, off.Content)
		}
	}
	if again, err := k.Edit.Put(g, off.Content, off.Tail); err == nil && !k.Edit.Holds(g, again.Content) {
		t.Fatalf("%v put again on %q does not hold on %q", a, off.Content, again.Content)
	}
}
