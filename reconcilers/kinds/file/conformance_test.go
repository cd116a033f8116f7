package file

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(),
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"file": func(t *rapid.T) scrolls.Attrs {
				if rapid.IntRange(0, 3).Draw(t, "absent") == 0 {
					return scrolls.Attrs{"path": "/d/it", "ensure": "absent"}
				}
				a := scrolls.Attrs{"path": "/d/it", "content": rapid.SampledFrom([]string{"", "new\n", "no end"}).Draw(t, "content")}
				if rapid.IntRange(0, 2).Draw(t, "written once") == 0 {
					a["overwrite"], a["follow"] = false, true
				}
				return withMode0(t, a)
			},
			"directory": func(t *rapid.T) scrolls.Attrs {
				if rapid.IntRange(0, 3).Draw(t, "absent") == 0 {
					return scrolls.Attrs{"path": rapid.SampledFrom([]string{"/d/dir", "/d"}).Draw(t, "which"), "ensure": "absent", "purge": true}
				}
				return withMode0(t, scrolls.Attrs{"path": "/d/dir"})
			},
			"link":   func(*rapid.T) scrolls.Attrs { return scrolls.Attrs{"path": "/d/it", "target": "elsewhere"} },
			"line":   sampleLine,
			"region": sampleRegion,
			"entry":  sampleEntry,
			"fstab": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"target": rapid.SampledFrom([]string{"/data", "/a b"}).Draw(t, "target"), "source": "LABEL=data", "options": "noatime"}
			},
		},
		Host: func(b *laws.Bench) func() string {
			b.World.Host.Exec = func(context.Context, host.Command) (host.Output, error) { return host.Output{}, nil } // a line's validate
			if b.Kind.Name == "entry" {                                                                                // which takes only what it can read
				b.DrawFiles("", "{}", `{"found": 1}`, "{\r\n\t\"l\": [\"x\"], // c\r\n\t\"a\": {\"b\": \"\xff\"}\r\n}")
				return b.PrintFiles
			}
			if b.Kind.Name == "fstab" {
				b.Must(os.Mkdir(b.Root+"/etc", 0o755))
				table := rapid.SampledFrom([]string{
					"", "# /data was on /dev/sdb during installation\nUUID=0a / ext4 errors=remount-ro 0 1",
					"LABEL=data\t/data  auto\tnoatime\n", "/dev/sdb /data ext4 defaults 0 2\r\nLABEL=data /srv/data auto noatime\r\n",
				})
				b.Must(os.WriteFile(b.Root+"/etc/fstab", []byte(table.Draw(b.T, "table")), 0o644))
				return b.PrintFiles
			}
			return laws.Files(b)
		},
		Lost:  []string{"/d", "/etc/fstab"},
		Drift: drift,
	})
}

// drift changes golem's own part of a path. enginetest has many more changes of edits.
func drift(b *laws.Bench) string {
	const byHand = "by hand"
	a := b.Glyph.Attrs
	at, match := port.Str(a, "path"), strings.TrimPrefix(port.Str(a, "match"), "^")
	_, err := os.Stat(b.Root + path.Dir(at))
	switch kind := b.Kind.Name; {
	case kind == "fstab":
		b.EditByHand(host.Fstab, FstabRow(readFile(b, host.Fstab), port.Str(a, "target"), false), "/dev/by-hand "+FstabWords(a)[1]+" ext4 ro")
		return "by-hand"
	case err != nil:
		b.Skip("golem has left no directory")
	case a["mode"] != nil && b.OneOf("the mode", "the content") == "the mode":
		b.Must(os.Chmod(b.Root+at, 0o777))
		return ""
	case a["overwrite"] == false:
		b.Skip("the content is not golem's")
	case kind == "directory" && port.Absent(a):
		b.Must(os.Mkdir(b.Root+at, 0o755))
		return ""
	case kind == "directory":
		b.Must(os.Remove(b.Root + at))
		return ""
	case kind == "link":
		b.Must(errors.Join(os.Remove(b.Root+at), os.Symlink(byHand, b.Root+at)))
	case kind == "file":
		b.Must(os.WriteFile(b.Root+at, []byte(byHand), 0o644))
	case kind == "region":
		_, end := edit.RegionMarkers(a)
		b.EditByHand(at, end, byHand+"\n"+end)
	case kind == "entry" && a["member"] == nil:
		wish := edit.EntrySetting(a)
		wish.Absent, wish.Value = false, byHand
		text, _, err := formats.Formats["json"].Put(readFile(b, at), wish)
		if b.Must(err); a["absent"] == true && bytes.Count(text, []byte(":")) == 1 {
			b.Skip("the braces are not golem's")
		}
		b.Must(os.WriteFile(b.Root+at, text, 0o644))
	case kind == "line" && port.Absent(a):
		text := readFile(b, at)
		if !bytes.HasSuffix(text, []byte("\n")) {
			b.Skip("the ending of the last line is not golem's")
		}
		b.Must(os.WriteFile(b.Root+at, append(text, cmp.Or(match, port.Str(a, "line"))+"\n"...), 0o644))
		return ""
	case kind == "line" && match != "" && bytes.Count(readFile(b, at), []byte(port.Str(a, "line"))) == 1:
		b.EditByHand(at, port.Str(a, "line"), match+" "+byHand)
	default:
		b.Skip("golem's text cannot be told from the other text")
	}
	return byHand
}

// readFile returns a file's content. It skips the case if golem has left no file.
func readFile(b *laws.Bench, name string) []byte {
	data, err := os.ReadFile(b.Root + name)
	if os.IsNotExist(err) {
		b.Skip(err)
	}
	b.Must(err)
	return data
}

func sampleLine(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"path": "/d/it", "line": rapid.SampledFrom([]string{"new", "found", "x y"}).Draw(t, "line")}
	drawLineForm(t, a, []string{"found", "^f", "o", "^x", "none"})
	return a
}

func sampleEntry(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"path": "/d/it", "format": "json", "key": rapid.SampledFrom([]any{"a.b", "found", []any{"l", json.Number("0")}}).Draw(t, "key")}
	switch rapid.SampledFrom([]string{"value", "member", "absent"}).Draw(t, "wish") {
	case "value":
		a["value"] = rapid.SampledFrom([]any{"x", nil, true, json.Number("12"), []any{"x"}}).Draw(t, "value")
	case "member":
		a["key"], a["member"] = "l", rapid.SampledFrom([]any{"x", json.Number("1")}).Draw(t, "member")
	default:
		a["key"], a["absent"] = "found", true
	}
	return a
}

// drawLineForm draws what a line has beside its text: nothing, mostly.
func drawLineForm(t *rapid.T, a scrolls.Attrs, regexps []string) {
	re := rapid.SampledFrom(regexps)
	switch rapid.SampledFrom([]string{"plain", "plain", "match", "absent", "none matching"}).Draw(t, "form") {
	case "match":
		a["match"] = re.Draw(t, "match")
		a["on_many"] = rapid.SampledFrom([]string{"first", "last", "all"}).Draw(t, "many")
	case "absent":
		a["ensure"] = "absent"
		return
	case "none matching":
		a["ensure"], a["match"] = "absent", re.Draw(t, "match")
		delete(a, "line")
		return
	}
	if where := rapid.SampledFrom([]string{"", "", "before", "after"}).Draw(t, "where"); where != "" {
		a[where] = re.Draw(t, "beside")
	}
	if rapid.IntRange(0, 9).Draw(t, "validate") == 0 {
		a["validate"] = []any{"test", "-s", "%s"}
	}
}

func sampleRegion(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{
		"path": "/d/it", "name": rapid.SampledFrom([]string{"web", "a b"}).Draw(t, "name"),
		"content": rapid.SampledFrom([]string{"", "one", "one\n\ttwo\n\n", "crlf\r\n", "found"}).Draw(t, "body"),
	}
	switch rapid.IntRange(0, 4).Draw(t, "markers") {
	case 0:
		a["marker_begin"], a["marker_end"] = "<<<", ">>>"
	case 1:
		a["comment"] = rapid.SampledFrom([]string{"//", "<!-- -->"}).Draw(t, "comment")
	case 2:
		a["indent"] = rapid.SampledFrom([]string{"2", "\t"}).Draw(t, "indent")
	}
	if where := rapid.SampledFrom([]string{"", "", "before", "after"}).Draw(t, "where"); where != "" {
		a[where] = rapid.SampledFrom([]string{"found", "^x", "none"}).Draw(t, "beside")
	}
	return a
}

func withMode0(t *rapid.T, a scrolls.Attrs) scrolls.Attrs {
	if rapid.Bool().Draw(t, "mode") {
		a["mode"] = rapid.SampledFrom([]string{"0600", "4711", "755"}).Draw(t, "digits")
	}
	return a
}
