package enginetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/plan"
)

// entry is an entry of the file /conf. The value is an expression.
func entry(format, key, value string) string {
	if format == "ini" {
		key = "main." + key
	}
	return block("entry", key, `path = "/conf"`, fmt.Sprintf("format = %q\nkey = %q\nvalue = %s", format, key, value))
}

// openConf allows a secret in /conf, although everybody may read that file.
const openConf = "file \"/conf\" { mode = \"0644\" }\n"

func (h tree) planText(scroll string) string { return printed(h.T, plan.Style{}, h.plan(scroll).Text) }

func TestAnEntryShowsItsChangeBesideASecret(t *testing.T) {
	h := newTree(t)
	h.write("/conf", "policy theirs\n")
	secret := openConf + entry("keyword", "pass", `sensitive("hunter2")`)
	first := secret + entry("keyword", "policy", `"lru"`) + entry("keyword", "port", "1")
	says(t, h.planText(first), "-(the value on the host is hidden) +policy lru", "add +port 1")
	h.apply(first)
	says(t, h.planText(strings.Replace(first, "lru", "lur", 1)), "change -policy lru +policy lur")
	says(t, h.planText(secret), "-policy lru +(the original value is hidden)", "only this entry -port 1")
}

func TestAWordInAProtectedFileShowsAlone(t *testing.T) {
	h := newTree(t)
	h.write("/conf", "AllowUsers root anna\n")
	h.must(os.Chmod(h.root+"/conf", 0o600))
	const key = "path = \"/conf\"\nformat = \"keyword\"\nkey = \"AllowUsers\""
	words := block("entry", "a", key, `word = "bob"`) + block("entry", "b", key, `word = "anna"`, "absent = true")
	says(t, h.planText(words), "adds the word +bob", "removes the word -anna")
	h.apply(words)
	says(t, h.planText(""), "removes only this word -bob", "comes back +anna")
}

func TestAClosedDirectoryProtectsItsFiles(t *testing.T) {
	h := newTree(t)
	h.must(os.Mkdir(h.root+"/closed", 0o700))
	h.write("/closed/a.env", "A=1\nPW=hunter2\n")
	text := h.planText(block("entry", "a", `path = "/closed/a.env"`, `key = "A"`, "value = 2"))
	if !strings.Contains(text, "+A=2") || strings.Contains(text, "hunter2") {
		t.Errorf("the plan is\n%s", text)
	}
}

func TestAValueThatWasTypedIntoADeclaredProtectedFileStaysHidden(t *testing.T) {
	h := newTree(t)
	scroll := block("file", "/conf", `content = "A=1\nB=1\n"`, `mode = "0600"`) + entry("env", "B", "2")
	h.apply(scroll)
	says(t, h.planText(strings.Replace(scroll, "value = 2", "value = 3", 1)), "A=1 -B=2 +B=3")
	h.write("/conf", "A=1\nB=hunter2\n")
	h.must(os.Chmod(h.root+"/conf", 0o600))
	if text := h.planText(scroll); !strings.Contains(text, "+B=2") || strings.Contains(text, "hunter2") {
		t.Errorf("the plan is\n%s", text)
	}
}

func TestAnEntryThatReturnsToItsOriginalValueHasADiff(t *testing.T) {
	h := newTree(t)
	h.write("/conf", "POLICY=\"DROP\"\n")
	h.apply(entry("env", "POLICY", `"REJECT"`))
	original := entry("env", "POLICY", `"DROP"`)
	says(t, h.planText(original), `-POLICY="REJECT" +POLICY="DROP"`)
	h.apply(original)
	says(t, h.planText(""), "forget it is the original already")
}

// Each value that must stay hidden has "hunter" in it: the sensitive ones, and those that golem did not write.
func TestLawAnEntrysDiffShowsNoSensitiveOrForeignValue(t *testing.T) {
	originals := map[string]string{
		"json": `{"a":"hunterA","b":"hunterB","c":"hunterC"}`, "yaml": "{a: hunterA, b: hunterB, c: hunterC}",
		"toml": "a = \"hunterA\" # hunterC\nb = \"hunterB\"", "ini": "[main]\na = hunterA\nb = hunterB\nc = hunterC",
		"env": "a=hunterA # hunterC\nb=hunterB", "keyword": "a hunterA\nb hunterB\nc hunterC",
	}
	for format, original := range originals {
		for mode, neighbour := range map[os.FileMode]string{0o644: openConf + entry(format, "b", `sensitive("hunter2")`), 0o640: ""} {
			t.Run(fmt.Sprintf("%s %o", format, mode), func(t *testing.T) {
				h := newTree(t)
				h.write("/conf", original+"\n")
				h.must(os.Chmod(h.root+"/conf", mode))
				step := func(glyphs string, shown ...string) {
					t.Helper()
					p := h.plan(neighbour + glyphs)
					var all strings.Builder
					all.WriteString(printed(t, plan.Style{Verbose: true}, p.Text))
					says(t, all.String(), shown...)
					h.must(p.JSON(&all))
					h.must(p.HTML(&all))
					h.must(p.Markdown(&all))
					if strings.Contains(all.String(), "hunter") {
						t.Fatalf("the plan of\n%s\nis\n%s", glyphs, all.String())
					}
					h.apply(neighbour + glyphs)
				}
				step(entry(format, "a", `"clear1"`), "clear1")
				step(entry(format, "a", `"clear2"`), "clear1", "clear2")
				text, err := os.ReadFile(h.root + "/conf")
				h.must(err)
				h.write("/conf", strings.Replace(string(text), "clear2", "hunterByHand", 1))
				step(entry(format, "a", `"clear2"`), "repair", "clear2")
				step(entry(format, "d", `"clear3"`), "clear2", "clear3")
				step(entry(format, "d", `sensitive("hunter3")`), "(secret)")
				step(entry(format, "d", `"hunter3x"`), "(secret)")
				step(entry(format, "d", `sensitive("hunter3x")`))
				step("")
			})
		}
	}
}
