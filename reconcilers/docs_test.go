package reconcilers_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"golem/reconcilers/port"
	"golem/scrolls"
)

var updateDocs = flag.Bool("update-docs", false, "write docs/kinds anew from what the kinds declare")

const kindDocs = "../docs/kinds"

func TestTheDocPageOfEachKindMatchesItsDefinition(t *testing.T) {
	for _, k := range port.Kinds() {
		file := filepath.Join(kindDocs, k.Name+".md")
		want := kindPage(t, k)
		if *updateDocs {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		have, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
			continue
		}
		if diff := cmp.Diff(want, string(have)); diff != "" {
			t.Errorf("%s is not what the kind declares; go test ./reconcilers -run Page -update-docs writes it anew\n%s", file, diff)
		}
	}
}

func TestNoPageDescribesAnUnknownKind(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(kindDocs, "*.md"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no pages in %s (%v)", kindDocs, err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		if port.KindOf(name) == nil {
			t.Errorf("%s: there is no kind %q. Add its Type to reconcilers/list.go, or delete the page", file, name)
		}
	}
}

func TestEveryKindAndAttributeIsDescribed(t *testing.T) {
	for _, k := range port.Kinds() {
		if !strings.HasSuffix(k.Doc, ".") {
			t.Errorf("%s: its Doc is no sentence: %q", k.Name, k.Doc)
		}
		for _, a := range k.Attrs {
			if !strings.HasSuffix(a.Doc, ".") {
				t.Errorf("%s.%s: its Doc is no sentence: %q", k.Name, a.Name, a.Doc)
			}
			if a.Required && a.Default != "" {
				t.Errorf("%s.%s: it is required and has a default", k.Name, a.Name)
			}
		}
	}
}

// TestTheDocPageOfEachKindHasExampleUndoAndArgumentsInThatOrder reads the pages as they are shipped. A test in e2e runs
// the examples.
func TestTheDocPageOfEachKindHasExampleUndoAndArgumentsInThatOrder(t *testing.T) {
	for _, k := range port.Kinds() {
		page, err := os.ReadFile(filepath.Join(kindDocs, k.Name+".md"))
		if err != nil {
			t.Fatal(err)
		}
		parts := strings.Split(string(page), "\n## ")
		switch {
		case strings.Count(parts[0], "\n") > 7:
			t.Errorf("%s: the first sentence of its Doc is longer than three lines", k.Name)
		case len(parts) < 4 || !strings.HasPrefix(parts[1], "Example") || !strings.Contains(parts[1], "\n"+k.Name+" \""):
			t.Errorf("%s: its page does not open with an example: begin %s with one", k.Name, pageSource(k))
		case !strings.HasPrefix(parts[2], "Undo\n\n"+undoOpening):
			t.Errorf("%s: its Doc does not end with its undo, from the words %q on", k.Name, undoOpening)
		case !strings.HasPrefix(parts[3], "Arguments\n") || !strings.Contains(parts[3], "\n| argument |"):
			t.Errorf("%s: its arguments do not follow its undo", k.Name)
		}
	}
}

// undoOpening begins the last part of a kind's Doc, which describes its undo.
const undoOpening = "When you remove the glyph"

// pageSource returns the file with the part of a kind's page that is written by hand.
func pageSource(k *port.Kind) string {
	return filepath.Join(folderOf(k.Kind), "testdata", k.Name+".md")
}

// kindPage returns a kind's page in docs/kinds: the first sentence of its Doc, the first section of its pageSource,
// the undo, the arguments, and the rest of both.
func kindPage(t *testing.T, k *port.Kind) string {
	t.Helper()
	written, err := os.ReadFile(pageSource(k))
	if err != nil {
		t.Fatalf("%v. Write an example of the kind there, in a block of hcl", err)
	}
	example, more, _ := strings.Cut(string(written), "\n## ")
	summary, rest, _ := strings.Cut(k.Doc, ". ")
	details, undo, hasUndo := strings.Cut(rest, undoOpening)

	page := "<!-- Made from what the kind declares: go test ./reconcilers -run Page -update-docs -->\n\n# " + k.Name + "\n\n"
	page += fold(summary+".") + "\n" + example
	if hasUndo {
		page += "\n## Undo\n\n" + fold(undoOpening+undo)
	}
	page += "\n## Arguments\n\n" + arguments(k)
	if details != "" {
		page += "\n## How it works\n\n" + fold(details)
	}
	if more != "" {
		page += "\n## " + more
	}
	return page
}

// arguments describes a kind's key, and lists its arguments in a table.
func arguments(k *port.Kind) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Its key is `%s`.", keyShape(k))
	if k.LabelAttr != "" {
		fmt.Fprintf(&b, " `%s` defaults to the label.", k.LabelAttr)
	} else {
		b.WriteString(" The label names nothing on the host.")
	}
	switch {
	case k.Base != nil:
		b.WriteString(" A path can have one file, directory or link.\n")
	case k.Edit != nil:
		b.WriteString("\nAny number of lines, regions and entries can edit one file, from all leaves and scrolls.\nThe file itself may be declared, too, as a `file`.\n")
	default:
		b.WriteString("\n")
	}
	b.WriteString("\n| argument | type | default | |\n|---|---|---|---|\n")
	for _, a := range k.Attrs {
		def := a.Default
		switch {
		case a.Required:
			def = "required"
		case a.Name == k.LabelAttr:
			def = "the label"
		}
		typ := a.Type.FriendlyName()
		if a.File {
			typ = "file name"
		}
		if a.TypeText != "" {
			typ = a.TypeText
		}
		doc := strings.Replace(a.Doc, " Defaults to the label.", "", 1) // editors need the sentence; here it has a column
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", a.Name, typ, def, strings.ReplaceAll(doc, "|", `\|`))
	}
	return b.String()
}

// keyShape is the kind's key with the arguments that are always in it, in capitals.
func keyShape(k *port.Kind) string {
	if k.Shape != "" {
		return k.Shape
	}
	attrs := scrolls.Attrs{}
	for _, a := range k.Attrs {
		if a.Required || a.Name == k.LabelAttr {
			attrs[a.Name] = strings.ToUpper(a.Name)
		}
	}
	return string(k.KeyOf(attrs))
}

// fold breaks each paragraph of a text into lines of at most 88 characters.
func fold(text string) string {
	var paragraphs []string
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		folded, line := "", ""
		for _, word := range strings.Fields(paragraph) {
			if line != "" && len(line)+1+len(word) > 88 {
				folded, line = folded+line+"\n", ""
			}
			line = strings.TrimSpace(line + " " + word)
		}
		paragraphs = append(paragraphs, folded+line+"\n")
	}
	return strings.Join(paragraphs, "\n")
}
