package scrolls

import (
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// note tells who wants to know (Options.Note) of a path that is read, or looked for. Whatever in this package reads a
// file calls it first.
func (l *loader) note(path string) {
	if l.o.Note == nil {
		return
	}
	for i := range path {
		if i > 0 && filepath.IsAbs(path) && (strings.HasPrefix(path[i:], "/../") || path[i:] == "/..") {
			l.noteAbs(path[:i]) // it may be a link, which decides where ".." leads
		}
	}
	l.noteAbs(path)
}

func (l *loader) noteAbs(path string) {
	if abs, err := Abs(path); err == nil {
		path = abs
	}
	l.o.Note(path)
}

// notedFS is a directory of which everything that is read is noted.
type notedFS struct {
	fs.FS
	dir  string
	note func(string)
}

func (n notedFS) Open(name string) (fs.File, error) {
	n.note(n.dir + "/" + name)
	return n.FS.Open(name)
}

func (n notedFS) Stat(name string) (fs.FileInfo, error) {
	n.note(n.dir + "/" + name)
	return fs.Stat(n.FS, name)
}

func (n notedFS) ReadDir(name string) ([]fs.DirEntry, error) {
	n.note(n.dir + "/" + name)
	return fs.ReadDir(n.FS, name)
}

// BlockTypes returns the types of all blocks that the scroll and its modules are written with.
func (s *Scroll) BlockTypes() map[string]bool { return s.types }

// dropTrees lets go of what the files were parsed into: of a large scroll, it takes more memory than its glyphs.
func (s *Scroll) dropTrees() {
	s.types = s.typesInFiles()
	for name, file := range s.Files {
		s.Files[name] = &hcl.File{Bytes: file.Bytes}
	}
}

// parsedFiles returns the files with their trees, for messages.
func (s *Scroll) parsedFiles() map[string]*hcl.File {
	all := map[string]*hcl.File{}
	for name, file := range s.Files {
		if file.Body == nil {
			file, _ = parseFile(file.Bytes, name) // it had no mistakes
		}
		all[name] = file
	}
	return all
}

func (s *Scroll) typesInFiles() map[string]bool {
	types := map[string]bool{}
	var walk func(*hclsyntax.Body)
	walk = func(body *hclsyntax.Body) {
		for _, block := range body.Blocks {
			types[block.Type] = true
			if block.Type == "scroll" {
				walk(block.Body)
			}
		}
	}
	for _, file := range s.Files {
		if body, ok := file.Body.(*hclsyntax.Body); ok {
			walk(body)
		}
	}
	return types
}
