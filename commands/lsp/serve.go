// Package lsp implements golem's language server: completion, hover documentation, definitions, formatting, and the
// diagnostics of golem validate. It uses hcl-lang for blocks, arguments and functions, and jrpc2 for the protocol.
//
// schema.go describes the language to hcl-lang, positions.go converts between LSP and HCL positions, and connection.go
// starts and ends the session. symbols.go finds the names that a scroll declares, and references.go the one at the cursor.
package lsp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/creachadair/jrpc2"
	"github.com/hashicorp/hcl-lang/decoder"
	"github.com/hashicorp/hcl-lang/lang"
	hclschema "github.com/hashicorp/hcl-lang/schema"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/scrolls"
	"golem/scrolls/agefile"
)

type object = map[string]any

// A Golem provides the parts of golem that the language server needs.
type Golem struct {
	Version string
	// Language is the content of docs/language.md, which documents the keywords that belong to no kind.
	Language string
	// Explains reports whether golem explain has a page on a word.
	Explains func(word string) bool
	// Settings is the path of the host's settings file, which is not validated as a scroll.
	Settings string
	// LoadOpen loads a scroll as golem validate does. texts holds the content of the open files, by path.
	LoadOpen func(ctx context.Context, scroll string, texts map[string]string) error
}

// A server holds the state of one editor's session. jrpc2 runs its handlers one at a time.
type server struct {
	Golem
	schema           *hclschema.BodySchema
	functions        map[string]hclschema.FunctionSignature
	openFiles        map[string]string // content by path
	uris             map[string]string // the editor's URI for each open file, by path
	supportsSnippets bool
	isShutDown       bool // the editor has sent "shutdown"
}

// Serve runs the language server until the editor sends "exit" or disconnects, or ctx is cancelled.
func Serve(ctx context.Context, in io.Reader, out io.WriteCloser, golem Golem) error {
	e := &server{Golem: golem, schema: scrollSchema(golem), functions: functionSignatures(), openFiles: map[string]string{}, uris: map[string]string{}}
	s := jrpc2.NewServer(e.handlers(), &jrpc2.ServerOptions{AllowPush: true, Concurrency: 1, NewContext: func() context.Context { return ctx }})
	s.Start(connect(in, out))
	defer context.AfterFunc(ctx, s.Stop)()
	return s.Wait()
}

// LSP message types.
type (
	textDocument struct {
		URI  string `json:"uri"`
		Text string `json:"text"`
	}
	// documentEvent holds the fields that golem reads from any textDocument message.
	documentEvent struct {
		TextDocument   textDocument `json:"textDocument"`
		Position       textPosition `json:"position"`
		ContentChanges []struct {
			Text string `json:"text"`
		} `json:"contentChanges"`
	}
)

func (d documentEvent) path() string {
	u, err := url.Parse(d.TextDocument.URI)
	if err != nil || u.Scheme != "file" {
		return d.TextDocument.URI
	}
	return filepath.Clean(u.Path)
}

func (e *server) initialize(_ context.Context, asked struct {
	Capabilities struct {
		TextDocument struct {
			Completion struct {
				CompletionItem struct {
					SnippetSupport bool `json:"snippetSupport"`
				} `json:"completionItem"`
			} `json:"completion"`
		} `json:"textDocument"`
	} `json:"capabilities"`
},
) object {
	e.supportsSnippets = asked.Capabilities.TextDocument.Completion.CompletionItem.SnippetSupport
	return object{
		"serverInfo": object{"name": "golem", "version": e.Version},
		"capabilities": object{
			"textDocumentSync":   object{"openClose": true, "change": 1, "save": true}, // 1: send the whole text on each change
			"completionProvider": object{"triggerCharacters": []string{"."}}, "hoverProvider": true, "definitionProvider": true, "documentFormattingProvider": true,
		},
	}
}

func (e *server) didOpen(ctx context.Context, d documentEvent) error {
	e.openFiles[d.path()], e.uris[d.path()] = d.TextDocument.Text, d.TextDocument.URI
	return e.validateScroll(ctx, d.path())
}

func (e *server) didSave(ctx context.Context, d documentEvent) error {
	e.uris[d.path()] = d.TextDocument.URI
	return e.validateScroll(ctx, d.path())
}

func (e *server) didClose(ctx context.Context, d documentEvent) error {
	delete(e.openFiles, d.path())
	delete(e.uris, d.path())
	return publishDiagnostics(ctx, d.TextDocument.URI, nil)
}

func (e *server) didChange(ctx context.Context, d documentEvent) error {
	for _, change := range d.ContentChanges {
		e.openFiles[d.path()] = change.Text
	}
	e.uris[d.path()] = d.TextDocument.URI
	return e.validateScroll(ctx, d.path())
}

// publishSyntaxErrors publishes the parse errors of an open file.
func (e *server) publishSyntaxErrors(ctx context.Context, path string, diags hcl.Diagnostics) error {
	var problems []object
	for _, diag := range diags {
		problems = append(problems, object{
			"range": e.toLSPRange(path, *cmp.Or(diag.Subject, &hcl.Range{})), "severity": 1, "source": "golem", "message": diag.Summary + ": " + diag.Detail,
		})
	}
	return publishDiagnostics(ctx, e.uris[path], problems)
}

// isOutsideScrolls reports whether no load would read a file as a scroll: it was never saved, is hidden, or has a host's settings.
func (e *server) isOutsideScrolls(path string, body *hclsyntax.Body) bool {
	name := filepath.Base(path)
	if _, err := os.Stat(path); err != nil || path == e.Settings || strings.HasPrefix(name, ".") {
		return true
	}
	isOfScroll := func(block *hclsyntax.Block) bool {
		return block.Type != "policy" && e.schema.Blocks[block.Type] != nil
	}
	return name == "golem.hcl" && body.Attributes["name"] == nil && !slices.ContainsFunc(body.Blocks, isOfScroll)
}

// validateScroll publishes the diagnostics of golem validate for each open file in path's scroll. A file outside all scrolls
// gets only a syntax check, and an encrypted one none.
func (e *server) validateScroll(ctx context.Context, path string) error {
	text := []byte(e.openFiles[path])
	if agefile.IsEncrypted(text) {
		return publishDiagnostics(ctx, e.uris[path], nil)
	}
	file, syntaxErrors := scrolls.Parse(text, path)
	isValues := strings.HasSuffix(path, ".vars.hcl") || filepath.Base(path) == scrolls.InventoryFile // a load reads these from the disk
	hasBrokenValues := isValues && syntaxErrors.HasErrors()
	if file == nil || hasBrokenValues || e.isOutsideScrolls(path, file.Body.(*hclsyntax.Body)) {
		return e.publishSyntaxErrors(ctx, path, syntaxErrors)
	}
	dir := filepath.Dir(path)
	scroll := findScrollOf(path)
	problems := map[string][]object{path: nil}
	for open := range e.openFiles {
		if scroll == dir && filepath.Dir(open) == dir {
			problems[open] = nil
		}
	}
	var diags *scrolls.Diagnostics
	errors.As(e.LoadOpen(ctx, scroll, maps.Clone(e.openFiles)), &diags) // other errors are read errors, which the editor reports itself
	if syntaxErrors.HasErrors() && !slices.ContainsFunc(diags.Told(), func(t scrolls.Told) bool { return t.Range != nil && t.Range.File == path }) {
		return e.publishSyntaxErrors(ctx, path, syntaxErrors) // the load has ended before it came to this file
	}
	moveTemplateErrors(diags)
	for _, diag := range diags.Told() {
		at := path
		place := hcl.Range{}
		if diag.Range != nil {
			at = diag.Range.File
			place.Start.Byte, place.End.Byte = toEditorOffset(e.openFiles[at], diag.Range.Start.Byte), toEditorOffset(e.openFiles[at], diag.Range.End.Byte)
		}
		if _, open := problems[at]; open {
			severity := map[string]int{"error": 1, "warning": 2}[diag.Severity]
			problems[at] = append(problems[at], object{"range": e.toLSPRange(at, place), "severity": severity, "source": "golem", "message": diag.Summary + ": " + diag.Detail})
		}
	}
	for file, found := range problems {
		if err := publishDiagnostics(ctx, e.uris[file], found); err != nil {
			return err
		}
	}
	return nil
}

// moveTemplateErrors moves each error in a template file to its templatefile call, because editors send only HCL files
// to this server. diags may be nil.
func moveTemplateErrors(diags *scrolls.Diagnostics) {
	if diags == nil {
		return
	}
	for _, d := range diags.All {
		if call, ok := d.Extra.(hcl.Range); ok {
			d.Summary, d.Subject = fmt.Sprintf("%s:%d: %s", filepath.Base(d.Subject.Filename), d.Subject.Start.Line, d.Summary), &call
		}
	}
}

// findScrollOf returns the path of the scroll that a file belongs to, normally the file's directory. It returns the
// file itself if the directory cannot be listed, or if several files there set the top-level "name".
func findScrollOf(path string) string {
	dir := filepath.Dir(path)
	files, err := scrolls.Files(dir)
	named := 0
	for _, file := range files {
		if src, _, err := scrolls.FormatFile(file); err == nil {
			if f, _ := scrolls.Parse(src, file); f != nil && f.Body.(*hclsyntax.Body).Attributes["name"] != nil {
				named++
			}
		}
	}
	if err != nil || named > 1 {
		return path
	}
	return dir
}

func publishDiagnostics(ctx context.Context, uri string, problems []object) error {
	problems = append([]object{}, problems...) // never null
	return jrpc2.ServerFromContext(ctx).Notify(ctx, "textDocument/publishDiagnostics", object{"uri": uri, "diagnostics": problems})
}

// Paths implements decoder.PathReader. It lists no paths, because each open file is analysed on its own.
func (e *server) Paths(context.Context) []lang.Path { return nil }

// PathContext implements decoder.PathReader for one open file.
func (e *server) PathContext(p lang.Path) (*decoder.PathContext, error) {
	file, _ := scrolls.Parse([]byte(e.openFiles[p.Path]), p.Path) // a partial parse is good enough
	return &decoder.PathContext{Schema: e.schema, Functions: e.functions, Files: map[string]*hcl.File{p.Path: file}}, nil
}

func (e *server) hover(ctx context.Context, d documentEvent) (any, error) {
	if found := e.symbolUnder(e.cursorOf(d)); found != nil && found.doc != "" {
		return object{"contents": object{"kind": "markdown", "value": found.doc}}, nil
	}
	p, err := decoder.NewDecoder(e).Path(lang.Path{Path: d.path()})
	if err != nil {
		return nil, err
	}
	result, err := p.HoverAtPos(ctx, d.path(), toHCLPos(e.openFiles[d.path()], d.Position))
	if err != nil || result == nil {
		return nil, nil // no documentation for this position
	}
	return object{"contents": object{"kind": "markdown", "value": result.Content.Value}, "range": e.toLSPRange(d.path(), result.Range)}, nil
}

func (e *server) complete(ctx context.Context, d documentEvent) (any, error) {
	p, err := decoder.NewDecoder(e).Path(lang.Path{Path: d.path()})
	if err != nil {
		return nil, err
	}
	names, isName := e.completeName(e.cursorOf(d))
	found := lang.Candidates{List: names} // incomplete, since the list lacks the names with another beginning
	if !isName {
		if found, err = p.CompletionAtPos(ctx, d.path(), toHCLPos(e.openFiles[d.path()], d.Position)); err != nil {
			return nil, nil // no completions at this position
		}
	}
	items := []object{}
	for _, c := range found.List {
		edit, format := c.TextEdit.NewText, 1
		if e.supportsSnippets && c.TextEdit.Snippet != "" {
			edit, format = c.TextEdit.Snippet, 2
		}
		items = append(items, object{
			"label": c.Label, "detail": c.Detail, "kind": completionItemKind(c.Kind), "insertTextFormat": format,
			"documentation": object{"kind": "markdown", "value": c.Description.Value},
			"textEdit":      object{"range": e.toLSPRange(d.path(), c.TextEdit.Range), "newText": edit},
		})
	}
	return object{"isIncomplete": !found.IsComplete, "items": items}, nil
}

// format returns the edit that golem fmt would make. The diagnostics explain why a file with a syntax error gets none.
func (e *server) format(_ context.Context, d documentEvent) (any, error) {
	text := e.openFiles[d.path()]
	formatted, err := scrolls.Format([]byte(text), d.path())
	if err != nil || string(formatted) == text {
		return nil, nil
	}
	return []object{{"range": textRange{End: toLSPPosition(text, len(text))}, "newText": string(formatted)}}, nil
}

// completionItemKind returns the LSP CompletionItemKind, which selects a completion's icon.
func completionItemKind(kind lang.CandidateKind) int {
	switch kind {
	case lang.AttributeCandidateKind:
		return 10 // LSP CompletionItemKind.Property
	case lang.BlockCandidateKind:
		return 7 // LSP CompletionItemKind.Class
	case lang.FunctionCandidateKind:
		return 3
	}
	return 12 // LSP CompletionItemKind.Value
}
