package scrollcmd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/creachadair/jrpc2/channel"

	"golem/commands"
	"golem/commands/lsp"
)

// A rawEditor writes the protocol's bytes itself, and keeps golem's input open to the end of the test.
type rawEditor struct {
	*testing.T
	toGolem   io.Writer
	fromGolem channel.Channel
	ended     chan int // the exit code
}

func newRawEditor(t *testing.T, serve func(in, out *os.File) int) *rawEditor {
	t.Helper()
	in, toGolem, err1 := os.Pipe()
	fromGolem, out, err2 := os.Pipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	t.Cleanup(func() { _, _ = toGolem.Close(), fromGolem.Close() })
	e := &rawEditor{t, toGolem, channel.LSP(fromGolem, nil), make(chan int, 1)}
	go func() { e.ended <- serve(in, out) }()
	return e
}

func golemLSP(in, out *os.File) int {
	return commands.Main("test", []string{"golem", "lsp"}, in, out, os.Stderr)
}

// send writes a request, or without an id a notification, with the Content-Type of older editors.
func (e *rawEditor) send(id int, method string, params any) {
	e.Helper()
	message := jsonObject{"jsonrpc": "2.0", "method": method, "params": params}
	if id != 0 {
		message["id"] = id
	}
	text, err := json.Marshal(message)
	if err == nil {
		_, err = fmt.Fprintf(e.toGolem, "Content-Length: %d\r\nContent-Type: application/vscode-jsonrpc; charset=utf8\r\n\r\n%s", len(text), text)
	}
	if err != nil {
		e.Fatal(err)
	}
}

// hears fails unless golem's next message has all these texts.
func (e *rawEditor) hears(wants ...string) {
	e.Helper()
	message, err := e.fromGolem.Recv()
	for _, want := range wants {
		if err != nil || !strings.Contains(string(message), want) {
			e.Errorf("golem says %s (%v), without %s", message, err, want)
		}
	}
}

func (e *rawEditor) ends() {
	e.Helper()
	select {
	case code := <-e.ended:
		if code != 0 {
			e.Errorf("golem lsp exits %d", code)
		}
	case <-time.After(time.Minute):
		e.Error("golem lsp runs on")
	}
}

func TestTheLanguageServerShutsDownAndExitsWithItsInputOpen(t *testing.T) {
	e := newRawEditor(t, golemLSP)
	e.send(1, "initialize", jsonObject{})
	e.hears(`"hoverProvider":true`)
	e.send(2, "shutdown", jsonObject{})
	e.hears(`"result":null`)
	e.send(3, "textDocument/hover", jsonObject{})
	e.hears(`"code":-32600`)
	e.send(0, "exit", jsonObject{})
	e.ends()
}

func TestTheLanguageServerEndsOnAnInterrupt(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	e := newRawEditor(t, func(in, out *os.File) int {
		if err := lsp.Serve(ctx, in, out, lsp.Golem{Explains: func(string) bool { return false }}); err != nil {
			return 1
		}
		return 0
	})
	e.send(1, "initialize", jsonObject{})
	e.hears(`"hoverProvider":true`)
	interrupt()
	e.ends()
}

func TestDiagnosticsUseTheEditorsUnsavedText(t *testing.T) {
	file := filepath.Join(t.TempDir(), "web.hcl")
	if err := os.WriteFile(file, []byte("name = \"web\"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "t.tftpl"), []byte("${HOME}"), 0o644); err != nil {
		t.Fatal(err)
	}
	const needsValue = "name = \"web\"\nvariable \"motd\" {}\nfile \"/etc/motd\" {\n  content = var.motd\n"
	const wrong, place = needsValue + "  colour = 1\n}\n", `"range":{"start":{"line":4,"character":2},"end":{"line":4,"character":8}}`
	const usesValues = `name = var.name
variable "name" { type = string }
variable "users" {
  type = set(string)
  validation {
    condition     = length(var.users) > 0
    error_message = "Name a user."
  }
}
variable "on" {}
locals { first = sort(var.users)[0] }
policy { timeout = var.on }
scroll "s" {
  when = var.on
  file "f" {
    for_each = var.users
    path     = "/srv/${each.key}"
    content  = local.first
  }
}
scroll "t" {
  user "u" { name = local.first }
  service "s" { reload_on = ["file:/srv/${local.first}"] }
}
`
	e := newRawEditor(t, golemLSP)
	for _, c := range []struct{ uri, text, want string }{
		{"file://" + file, wrong, place},
		{"file://" + file, "\ufeff" + strings.ReplaceAll(wrong, "\n", "\r\n"), place},
		{"file://" + strings.Replace(file, "web", "%77eb", 1), needsValue + "}\n", `"diagnostics":[]`},
		{"file://" + file, usesValues, `"diagnostics":[]`},
		{"file://" + file, `file "/x" { content = templatefile("t.tftpl", {}) }`, "t.tftpl:1: Unknown variable"},
		{"file://" + file, `file "/x" { content = templatestring("{{ a }}", { a = 1 }) }`, `"severity":2`},
		{"untitled:Untitled-1", "file \"/x\" {\n", "Unclosed configuration block"},
	} {
		e.send(0, "textDocument/didOpen", jsonObject{"textDocument": jsonObject{"uri": c.uri, "text": c.text}})
		e.hears(`"uri":"`+c.uri+`"`, c.want)
	}
	e.send(0, "exit", nil)
	e.ends()
}
