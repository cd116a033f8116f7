// Package editors answers an editor by the Language Server Protocol: it completes words, says what they mean, and marks what
// golem validate finds.
//
// hcl-lang finds what belongs to a place in a text, and jrpc2 speaks the protocol. words.go has the words of a scroll with
// their texts, places.go turns an editor's places into HCL's, and connection.go has the session's start and end.
package editors

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"

	"github.com/creachadair/jrpc2"
	"github.com/hashicorp/hcl-lang/decoder"
	"github.com/hashicorp/hcl-lang/lang"
	hclschema "github.com/hashicorp/hcl-lang/schema"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/scrolls"
)

type object = map[string]any

// A Golem is the program as an editor sees it.
type Golem struct {
	Version string
	// Language is docs/language.md. It has the texts of the words that belong to no kind.
	Language string
	// Explains says whether golem explain has a page on a word.
	Explains func(word string) bool
	// Settings is the file with the host's settings, which is no scroll.
	Settings string
	// Load loads a scroll as golem validate does.
	//
	// Deprecated: it sees only the texts on the disk. Set LoadOpen.
	Load func(ctx context.Context, scroll string) error
	// LoadOpen loads a scroll as golem validate does, with the texts of the open files by their paths.
	LoadOpen func(ctx context.Context, scroll string, texts map[string]string) error
}

// A server answers one editor. jrpc2 calls it once at a time.
type server struct {
	Golem
	words     *hclschema.BodySchema
	functions map[string]hclschema.FunctionSignature
	texts     map[string]string // of the files that are open, by path
	uris      map[string]string // of the same files, as the editor spells them
	snippets  bool              // whether the editor takes them
	shutDown  bool              // whether the editor has said "shutdown"
}

// Serve answers an editor until it says "exit", or the context ends.
func Serve(ctx context.Context, in io.Reader, out io.WriteCloser, golem Golem) error {
	if golem.LoadOpen == nil {
		golem.LoadOpen = func(ctx context.Context, scroll string, _ map[string]string) error { return golem.Load(ctx, scroll) }
	}
	e := &server{Golem: golem, words: wordsOf(golem), functions: functions(), texts: map[string]string{}, uris: map[string]string{}}
	s := jrpc2.NewServer(e.methods(), &jrpc2.ServerOptions{AllowPush: true, Concurrency: 1, NewContext: func() context.Context { return ctx }})
	s.Start(connect(in, out))
	defer context.AfterFunc(ctx, s.Stop)()
	return s.Wait()
}

// What the protocol calls by these names.
type (
	textDocument struct {
		URI  string `json:"uri"`
		Text string `json:"text"`
	}
	// documentEvent is what every message about a document holds, as far as golem reads it.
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
	e.snippets = asked.Capabilities.TextDocument.Completion.CompletionItem.SnippetSupport
	return object{
		"serverInfo": object{"name": "golem", "version": e.Version},
		"capabilities": object{
			"textDocumentSync":   object{"openClose": true, "change": 1, "save": true}, // 1: the whole text at each change
			"completionProvider": object{}, "hoverProvider": true,
		},
	}
}

func (e *server) opened(ctx context.Context, d documentEvent) error {
	e.texts[d.path()], e.uris[d.path()] = d.TextDocument.Text, d.TextDocument.URI
	return e.check(ctx, d.path())
}

func (e *server) saved(ctx context.Context, d documentEvent) error {
	e.uris[d.path()] = d.TextDocument.URI
	return e.check(ctx, d.path())
}

func (e *server) closed(ctx context.Context, d documentEvent) error {
	delete(e.texts, d.path())
	delete(e.uris, d.path())
	return publish(ctx, d.TextDocument.URI, nil)
}

// changed looks for what cannot be read while somebody types. The rest can be told once the file is saved.
func (e *server) changed(ctx context.Context, d documentEvent) error {
	for _, change := range d.ContentChanges {
		e.texts[d.path()] = change.Text
	}
	e.uris[d.path()] = d.TextDocument.URI
	return e.checkSyntax(ctx, d.path())
}

// checkSyntax marks the places of an open file that do not parse.
func (e *server) checkSyntax(ctx context.Context, path string) error {
	_, diags := hclsyntax.ParseConfig([]byte(e.texts[path]), path, hcl.InitialPos)
	var problems []object
	for _, diag := range diags {
		problems = append(problems, object{
			"range": e.rangeIn(path, *cmp.Or(diag.Subject, &hcl.Range{})), "severity": 1, "source": "golem", "message": diag.Summary + ": " + diag.Detail,
		})
	}
	return publish(ctx, e.uris[path], problems)
}

// check tells of each open file in the scroll what golem validate says. A text that was never saved belongs to no scroll yet.
func (e *server) check(ctx context.Context, path string) error {
	if _, err := os.Stat(path); err != nil {
		return e.checkSyntax(ctx, path)
	}
	dir := filepath.Dir(path)
	scroll := scrollWith(path)
	problems := map[string][]object{path: nil}
	for open := range e.texts {
		if scroll == dir && filepath.Dir(open) == dir {
			problems[open] = nil
		}
	}
	var wrong *scrolls.Diagnostics
	if path != e.Settings {
		errors.As(e.LoadOpen(ctx, scroll, maps.Clone(e.texts)), &wrong) // any other error is one of reading, which the editor sees, too
	}
	for _, told := range wrong.Told() {
		at := path
		place := hcl.Range{}
		if told.Range != nil {
			at = told.Range.File
			place.Start.Byte, place.End.Byte = savedOffset(e.texts[at], told.Range.Start.Byte), savedOffset(e.texts[at], told.Range.End.Byte)
		}
		if _, open := problems[at]; open {
			severity := map[string]int{"error": 1, "warning": 2}[told.Severity]
			problems[at] = append(problems[at], object{"range": e.rangeIn(at, place), "severity": severity, "source": "golem", "message": told.Summary + ": " + told.Detail})
		}
	}
	for file, found := range problems {
		if err := publish(ctx, e.uris[file], found); err != nil {
			return err
		}
	}
	return nil
}

// scrollWith is the scroll that a file belongs to: its directory, or the file alone if several there have names of their own.
func scrollWith(path string) string {
	dir := filepath.Dir(path)
	files, err := scrolls.Files(dir)
	named := 0
	for _, file := range files {
		if src, _, err := scrolls.FormatFile(file); err == nil {
			if f, _ := hclsyntax.ParseConfig(src, file, hcl.InitialPos); f != nil && f.Body.(*hclsyntax.Body).Attributes["name"] != nil {
				named++
			}
		}
	}
	if err != nil || named > 1 {
		return path
	}
	return dir
}

func publish(ctx context.Context, uri string, problems []object) error {
	if problems == nil {
		problems = []object{}
	}
	return jrpc2.ServerFromContext(ctx).Notify(ctx, "textDocument/publishDiagnostics", object{"uri": uri, "diagnostics": problems})
}

// Paths and PathContext have hcl-lang read the open files, each on its own.
func (e *server) Paths(context.Context) []lang.Path { return nil }

// PathContext is what hcl-lang knows of an open file.
func (e *server) PathContext(p lang.Path) (*decoder.PathContext, error) {
	file, _ := hclsyntax.ParseConfig([]byte(e.texts[p.Path]), p.Path, hcl.InitialPos) // one with mistakes is read as far as it goes
	return &decoder.PathContext{Schema: e.words, Functions: e.functions, Files: map[string]*hcl.File{p.Path: file}}, nil
}

func (e *server) hover(ctx context.Context, d documentEvent) (any, error) {
	p, err := decoder.NewDecoder(e).Path(lang.Path{Path: d.path()})
	if err != nil {
		return nil, err
	}
	said, err := p.HoverAtPos(ctx, d.path(), placeIn(e.texts[d.path()], d.Position))
	if err != nil || said == nil {
		return nil, nil // there is nothing to say of that place
	}
	return object{"contents": object{"kind": "markdown", "value": said.Content.Value}, "range": e.rangeIn(d.path(), said.Range)}, nil
}

func (e *server) complete(ctx context.Context, d documentEvent) (any, error) {
	p, err := decoder.NewDecoder(e).Path(lang.Path{Path: d.path()})
	if err != nil {
		return nil, err
	}
	found, err := p.CompletionAtPos(ctx, d.path(), placeIn(e.texts[d.path()], d.Position))
	if err != nil {
		return nil, nil // nothing fits there
	}
	items := []object{}
	for _, c := range found.List {
		edit, format := c.TextEdit.NewText, 1
		if e.snippets && c.TextEdit.Snippet != "" {
			edit, format = c.TextEdit.Snippet, 2
		}
		items = append(items, object{
			"label": c.Label, "detail": c.Detail, "kind": itemKind(c.Kind), "insertTextFormat": format,
			"documentation": object{"kind": "markdown", "value": c.Description.Value},
			"textEdit":      object{"range": e.rangeIn(d.path(), c.TextEdit.Range), "newText": edit},
		})
	}
	return object{"isIncomplete": !found.IsComplete, "items": items}, nil
}

// itemKind is the protocol's number for the picture beside a word.
func itemKind(kind lang.CandidateKind) int {
	switch kind {
	case lang.AttributeCandidateKind:
		return 10 // a property
	case lang.BlockCandidateKind:
		return 7 // a class
	case lang.FunctionCandidateKind:
		return 3
	}
	return 12 // a value
}
