package formats

import (
	"bytes"
	"io/fs"
	"maps"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// composeFiles are those that docker compose's own library ships.
func composeFiles(t *testing.T) []suiteDoc {
	return filesOfSuite(t, moduleDir(t, "github.com/compose-spec/compose-go/v2"), ".yaml", func(string) bool { return true })
}

// workflowFiles are the workflows of the modules that golem is built with.
func workflowFiles(t *testing.T) []suiteDoc {
	return filesOfModules(t, regexp.MustCompile(`^/\.github/workflows/[^/]*\.ya?ml$`).MatchString)
}

// filesOfModules returns the files that a test takes out of the modules that golem is built with, by their paths in a module.
func filesOfModules(t *testing.T, take func(path string) bool) []suiteDoc {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Dir}}{{end}}{{end}}", "golem").Output()
	if err != nil {
		t.Fatal(err)
	}
	var docs []suiteDoc
	for _, dir := range slices.Compact(slices.Sorted(strings.SplitSeq(strings.TrimSpace(string(out)), "\n"))) {
		err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !take("/"+path) {
				return err
			}
			text, err := os.ReadFile(filepath.Join(dir, path))
			docs = append(docs, suiteDoc{filepath.Base(dir) + "/" + path, text, true})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return docs
}

// pyprojectFiles are the pyproject.toml of modules that are made for Python, too.
func pyprojectFiles(t *testing.T) []suiteDoc {
	var docs []suiteDoc
	for _, module := range []string{
		"github.com/tree-sitter/tree-sitter-css@v0.23.0", "github.com/tree-sitter/tree-sitter-python@v0.23.6", "github.com/alecthomas/chroma/v2@v2.27.0",
	} {
		docs = append(docs, filesOfSuite(t, moduleDir(t, module), "pyproject.toml", func(string) bool { return true })...)
	}
	return docs
}

// TestEditsOfApplicationFilesReadBackAndAreUndoneExactly edits the files that people edit most: each edit reads as
// wished by another parser, moves no other line, and comes back to the byte.
func TestEditsOfApplicationFilesReadBackAndAreUndoneExactly(t *testing.T) {
	for _, c := range []struct {
		name          string
		fewest, draws int
		docs          func(t *testing.T) []suiteDoc
		f             Format
		read          func([]byte) (any, error)
	}{
		{"compose files", 40, 1, composeFiles, yamlFormat{}, readYAMLDoc},
		{"workflows", 20, 1, workflowFiles, yamlFormat{}, readYAMLDoc},
		{"pyproject files", 3, 20, pyprojectFiles, tomlFormat{}, readTOMLDoc},
	} {
		t.Run(c.name, func(t *testing.T) {
			files, edits, refused := 0, 0, refusals{}
			for n, doc := range c.docs(t) {
				v, err := c.read(doc.text)
				if err != nil || v == nil {
					continue
				}
				files++
				r := rand.New(rand.NewSource(int64(n)))
				draws := c.draws
				if steady.InShard(t, n) {
					draws *= 60
				}
				for range draws {
					edits += realEdits(t, doc.name, c.f, doc.text, v, c.read, r, refused)
				}
				linesStay(t, c.f, doc, v, r)
			}
			t.Logf("%d files, %d edits; refused:\n%s", files, edits, refused)
			if files < c.fewest || edits < files {
				t.Errorf("%d files and %d edits: they are not what they were", files, edits)
			}
		})
	}
}

// linesStay adds a key beside others: all lines stay as they are, in their order.
func linesStay(t *testing.T, f Format, doc suiteDoc, v any, r *rand.Rand) {
	w := Wish{Value: "here"}
	for {
		object, _ := v.(map[string]any)
		names := slices.Sorted(maps.Keys(object))
		if len(names) == 0 || len(w.Steps) > 2 {
			break
		}
		name := names[r.Intn(len(names))]
		if _, deeper := object[name].(map[string]any); !deeper {
			break
		}
		w.Steps, v = append(w.Steps, Step{Name: name}), object[name]
	}
	w.Steps = append(w.Steps, Step{Name: "golem_was"})
	out, receipt, err := f.Put(doc.text, w)
	if err != nil || receipt == nil || !bytes.Contains(out, []byte("\n")) {
		return // what is refused is counted above
	}
	left := bytes.SplitAfter(append(bytes.Clone(out), '\n'), []byte("\n"))
	for line := range bytes.Lines(doc.text) {
		line = bytes.TrimRight(line, "\r\n")
		for len(left) > 0 && !bytes.Equal(bytes.TrimRight(left[0], "\r\n"), line) {
			left = left[1:]
		}
		if len(left) == 0 && !bytes.ContainsAny(line, "{}") && !bytes.Contains(out, append(bytes.Clone(line), " {"...)) {
			t.Errorf("%s: with %s, the line %q moved or changed in\n%s", doc.name, wishText(w), line, out)
			return
		}
		if len(left) == 0 {
			return // a mapping in brackets, which grew
		}
		left = left[1:]
	}
}
