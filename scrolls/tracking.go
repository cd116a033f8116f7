package scrolls

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// trackPath records an input, and passes it to Options.Note. Call it before reading or looking for any file.
func (s *sourceFiles) trackPath(path string) {
	s.inputs.add(path, "")
	if s.opts.Note == nil {
		return
	}
	for i := range path {
		isBeforeDotDot := strings.HasPrefix(path[i:], "/../") || path[i:] == "/.."
		if i > 0 && filepath.IsAbs(path) && isBeforeDotDot {
			s.trackAbsPath(path[:i]) // track the part before "..", too: if it is a link, it decides where ".." leads
		}
	}
	s.trackAbsPath(path)
}

func (s *sourceFiles) trackAbsPath(path string) {
	if abs, err := Abs(path); err == nil {
		path = abs
	}
	s.opts.Note(path)
}

// trackingFS is a file system that reports every path that is accessed.
type trackingFS struct {
	fs.FS
	dir   string
	track func(string)
}

func (n trackingFS) Open(name string) (fs.File, error) {
	n.track(n.dir + "/" + name)
	return n.FS.Open(name)
}

func (n trackingFS) Stat(name string) (fs.FileInfo, error) {
	n.track(n.dir + "/" + name)
	return fs.Stat(n.FS, name)
}

func (n trackingFS) ReadDir(name string) ([]fs.DirEntry, error) {
	n.track(n.dir + "/" + name)
	return fs.ReadDir(n.FS, name)
}

// BlockTypes returns the block types used in the source files, at the top level or in scroll blocks.
func (s *Scroll) BlockTypes() map[string]bool { return s.blockTypes }

// dropSyntaxTrees frees the syntax trees, which take more memory than the glyphs of a large scroll.
func (s *Scroll) dropSyntaxTrees() {
	s.blockTypes = s.collectBlockTypes()
	for name, file := range s.Files {
		s.Files[name] = &hcl.File{Bytes: file.Bytes}
	}
}

// parsedFiles returns the source files with their syntax trees, parsing them again if needed, for diagnostics.
func (s *Scroll) parsedFiles() map[string]*hcl.File {
	all := map[string]*hcl.File{}
	for name, file := range s.Files {
		if file.Body == nil {
			file, _ = cmp.Or(s.parsed, &ParseCache{}).file(file.Bytes, name) // the file parsed without errors before
		}
		all[name] = file
	}
	return all
}

func (s *Scroll) collectBlockTypes() map[string]bool {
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
