package scrollcmd_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/creachadair/jrpc2"
	"github.com/creachadair/jrpc2/channel"

	"golem/commands"
)

type jsonObject = map[string]any

// An editor talks to golem lsp as one does, about one file.
type editor struct {
	*testing.T
	client *jrpc2.Client
	uri    string
	told   chan string // what golem says is wrong with the file, one text each time
}

func newEditor(t *testing.T, file string) *editor {
	t.Helper()
	in, toGolem, err1 := os.Pipe()
	fromGolem, out, err2 := os.Pipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	e := &editor{T: t, uri: "file://" + file, told: make(chan string, 10)}
	code := make(chan int, 1)
	go func() { code <- commands.Main("test", []string{"golem", "lsp", "--stdio"}, in, out, os.Stderr) }()
	e.client = jrpc2.NewClient(channel.LSP(fromGolem, toGolem), &jrpc2.ClientOptions{OnNotify: func(r *jrpc2.Request) {
		var said struct {
			Diagnostics []struct{ Message string }
		}
		if err := r.UnmarshalParams(&said); err != nil {
			t.Error(err)
		}
		var all []string
		for _, d := range said.Diagnostics {
			all = append(all, d.Message)
		}
		e.told <- strings.Join(all, "\n")
	}})
	t.Cleanup(func() {
		e.tell("exit", nil)
		if code := <-code; code != 0 {
			t.Errorf("golem lsp exits %d", code)
		}
		_ = e.client.Close()
	})
	return e
}

func (e *editor) tell(method string, about any) {
	e.Helper()
	if err := e.client.Notify(context.Background(), method, about); err != nil {
		e.Fatal(err)
	}
}

// ask asks about the place in a text before which there is a bar, and returns the answer as JSON.
func (e *editor) ask(method, text string) string {
	e.Helper()
	before, after, _ := strings.Cut(text, "|")
	e.tell("textDocument/didChange", jsonObject{"textDocument": jsonObject{"uri": e.uri}, "contentChanges": []jsonObject{{"text": before + after}}})
	<-e.told
	at := jsonObject{"line": strings.Count(before, "\n"), "character": len(utf16.Encode([]rune(before[strings.LastIndex(before, "\n")+1:])))}
	answer, err := e.client.Call(context.Background(), method, jsonObject{"textDocument": jsonObject{"uri": e.uri}, "position": at})
	if err != nil {
		e.Fatalf("%s at %q: %v", method, text, err)
	}
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	var value any
	if err := answer.UnmarshalResult(&value); err != nil {
		e.Fatal(err)
	}
	if err := enc.Encode(value); err != nil {
		e.Fatal(err)
	}
	return b.String()
}

// TestTheLanguageServerOffersCompletionHoverAndDiagnostics completes words, says what they mean, and tells what is wrong, also in a text that is half written.
func TestTheLanguageServerOffersCompletionHoverAndDiagnostics(t *testing.T) {
	file := filepath.Join(t.TempDir(), "web.hcl")
	wrong := "name = \"web\"\nfile \"/etc/motd\" {\n  contents = \"x\"\n}\n"
	if err := os.WriteFile(file, []byte(wrong), 0o644); err != nil {
		t.Fatal(err)
	}
	e := newEditor(t, file)
	if _, err := e.client.Call(context.Background(), "initialize", jsonObject{"capabilities": jsonObject{"textDocument": jsonObject{"completion": jsonObject{"completionItem": jsonObject{"snippetSupport": true}}}}}); err != nil {
		t.Fatal(err)
	}
	e.tell("initialized", jsonObject{})
	e.tell("textDocument/didOpen", jsonObject{"textDocument": jsonObject{"uri": e.uri, "languageId": "hcl", "version": 1, "text": wrong}})
	if told := <-e.told; !strings.Contains(told, `"contents"`) {
		t.Errorf("of an argument that there is not, golem says %q", told)
	}
	for _, c := range []struct{ method, text, has string }{
		{"completion", "na|", `"label":"name"`},
		{"completion", "serv|", `"label":"service"`},
		{"completion", "scroll \"a\" {\n  fi|\n}\n", `"label":"file"`},
		{"completion", "scroll \"a\" {\n  scroll \"b\" {\n    file \"/é€😀\" {\n      vali|\n    }\n  }\n}\n", `"label":"validate"`},
		{"completion", "file \"/x\" {\n  |\n}\n", `"label":"protect"`},
		{"completion", "check \"|\" {\n}\n", `"label":"http"`},
		{"completion", "check \"http\" {\n  st|\n}\n", `"label":"status"`},
		{"completion", "policy {\n  retry {\n    max|\n  }\n}\n", `"label":"max_attempts"`},
		{"completion", "file \"/x\" {\n  content = up|\n}\n", `"label":"upper"`},
		{"hover", "file \"/x\" {\n  /* 😀 */ vali|date = []\n}\n", "A command that checks the new file before golem puts it in place"},
		{"hover", "ser|vice \"x.service\" {\n}\n", "unit"},
		{"hover", "file \"/x\" {\n  pro|tect = true\n}\n", "golem refuses a plan that would remove the glyph"},
		{"hover", "file \"/x\" {\n\n|\n}\n", "null"},
		{"hover", "file \"/x\" {\n  content = up|per(\"a\")\n}\n", "upper"},
	} {
		if got := e.ask("textDocument/"+c.method, c.text); !strings.Contains(got, c.has) {
			t.Errorf("%s at %q has no %s:\n%.1500s", c.method, c.text, c.has, got)
		}
	}
	e.tell("textDocument/didChange", jsonObject{"textDocument": jsonObject{"uri": e.uri}, "contentChanges": []jsonObject{{"text": "file \"/x\" {\n"}}})
	if told := <-e.told; !strings.Contains(told, "Unclosed configuration block") {
		t.Errorf("of a block without its end, golem says %q", told)
	}
}
