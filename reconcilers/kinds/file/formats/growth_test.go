package formats

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// repeated returns n copies of a format, each with its number.
func repeated(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// applyAll applies n edits to a text, each to the result of the last. Each must change the text.
func applyAll(t *testing.T, format, text string, n int, wish func(i int) Wish) {
	t.Helper()
	e, _ := EditorOf(format)
	content := []byte(text)
	for i := range n {
		out, receipt, err := e.Apply(content, wish(i))
		if err != nil || !Changed(receipt) {
			t.Fatalf("%s: %s, %v", wishText(wish(i)), receipt, err)
		}
		content = out
	}
}

// allocated returns the number and the bytes of f's allocations. Unlike testing.AllocsPerRun, it does not fill the caches first.
func allocated(f func()) (count, size uint64) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.Mallocs - before.Mallocs, after.TotalAlloc - before.TotalAlloc
}

func TestARunOfEditsParsesEachTextOnce(t *testing.T) {
	const edits = 20
	for format, c := range map[string]struct{ item, key, dialect string }{
		"keyword": {"# c\r\nAllowUsers old%d\r\n", "AllowUsers", "sshd"},
		"env":     {"OPTS=\"$OPTS old%d\"\n", "OPTS", "shell"},
		"ini":     {"[Unit]\nAfter=old%d\n", "Unit.After", "systemd"},
	} {
		d, parses := Formats[format].(*lineFormat), 0
		parse := d.parse
		t.Cleanup(func() { d.parse = parse })
		d.parse = func(text []byte, o parseOptions) (*sheet, error) {
			parses++
			return parse(text, o)
		}
		applyAll(t, format, repeated(c.item, 5), edits, func(i int) Wish {
			return Wish{Steps: dotted(c.key), Word: fmt.Sprint("new", i), Dialect: c.dialect}
		})
		if parses != edits+1 {
			t.Errorf("%s: %d parses for %d edits", format, parses, edits)
		}
	}
}

func TestAnEditOfAWordSplitsEachRowBeforeAndAfterOnly(t *testing.T) {
	const rows, edits = 1000, 10
	text := repeated("AllowUsers old%d\n", rows)
	wish := func(i int) Wish {
		return Wish{Steps: dotted("AllowUsers"), Word: fmt.Sprint("new", i), Dialect: "sshd"}
	}
	once, _ := allocated(func() { lineWords{d: keyword}.Holds([]byte(text+"\n"), wish(0)) })
	all, _ := allocated(func() { applyAll(t, "keyword", text, edits, wish) })
	if perEdit := all / edits; perEdit > 3*once {
		t.Errorf("%d allocations for an edit, and %d to parse and split the text once", perEdit, once)
	}
}

func TestAnEditOfYAMLDecodesOnlyThePiecesThatChange(t *testing.T) {
	const items, edits = 500, 20
	for name, c := range map[string]struct{ head, item, key string }{
		"quoted names":            {"jobs:\n", "  \"j%d\":\n    'every': 1m\n", "jobs.j%d.every"},
		"a list":                  {"jobs:\n", "  - name: j%d\n    every: 1m\n", "jobs.%d.every"},
		"comments and CRLF":       {"---\r\n# c\r\na:\r\n  b:\r\n", "    # c\r\n    j%d:\r\n      run: a && b *.c\r\n\r\n", "a.b.j%d.every"},
		"a list in a list's item": {"- hosts: all\n  tasks:\n", "  - name: j%d\n    run: |\n      a\n", "0.tasks.%d.every"},
	} {
		text := c.head + repeated(c.item, items)
		whole, _ := allocated(func() {
			if _, err := parseYAML([]byte(text), true); err != nil {
				t.Fatal(err)
			}
		})
		all, _ := allocated(func() {
			applyAll(t, "yaml", text, edits, func(i int) Wish { return Wish{Steps: dotted(fmt.Sprintf(c.key, i)), Value: "5s"} })
		})
		if perEdit := all / edits; perEdit > whole {
			t.Errorf("%s: %d allocations for an edit, and %d to decode the text once", name, perEdit, whole)
		}
	}
}

func TestAnEditOfALargeTOMLTextAllocatesLittleForEachTable(t *testing.T) {
	const tables, most = 30_000, 3200
	text := repeated("[s%d]\nport = %[1]d\nname = \"s%[1]d\"\n", tables)
	_, size := allocated(func() {
		applyAll(t, "toml", text, 1, func(int) Wish { return Wish{Steps: dotted("s0.port"), Value: "x"} })
	})
	if size/tables > most {
		t.Errorf("%d bytes for each table, want at most %d", size/tables, most)
	}
}
