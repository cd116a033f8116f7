// Package usage finds the variables that the scrolls around an inventory use. It searches their text, because the scroll
// of another host may not load on this one. In doubt, a variable counts as used.
package usage

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// The limits of the search for scrolls that the inventory does not name. Its directory may be a whole home directory.
const (
	maxDepth       = 3
	maxDirectories = 500
)

const maxFileSize = 64 << 20

var (
	declaration = pattern.Of(`variable[ \t]+"?([\pL\d_-]+)"?[ \t]*\{`)
	// varsReference matches a host's vars with the name that follows, if any: .vars.x, .vars["x"] or lookup(h.vars, "x").
	varsReference = pattern.Of(`vars(?:"\]|\b)(?:(?:\.|\["|,\s*")([\pL\d_-]+)(\$?))?`)
	encodedHosts  = pattern.Of(`encode\(\s*hosts(?:\[[^\]]*\]|\.[\w-]+)?\s*\)`)
	moduleSource  = pattern.Of(`source\s*=\s*"([./][^"]*)"`)
	templateCall  = pattern.Of(`templatefile\(\s*"(?:\$\{path\.module\}/)?([^"/][^"]*)"`)
	interpolation = pattern.Of(`\$\{[^}]*\}`)
)

var sensitiveArgument = pattern.Of(`\bsensitive\s*=\s*true\b`)

// An Index holds the uses of variables in a set of scrolls.
type Index struct {
	// Paths are the files and directories that the search read.
	Paths []string

	declarations map[string][]file // by variable
	read         map[string]bool   // the variables that are read through `hosts`
	readsAll     bool              // a host's vars are used as a whole
	isIncomplete bool              // a scroll could not be read
}

type file struct{ path, text string }

// Search indexes the given scrolls, any others below root, and their modules and templates.
// decode converts a file's bytes to UTF-8.
func Search(root string, scrolls []string, decode func([]byte) ([]byte, error)) *Index {
	s := searcher{decode: decode, isModule: map[string]bool{}, subdirs: map[string][]string{}}
	s.declarations, s.read = map[string][]file{}, map[string]bool{}
	isNamed := map[string]bool{}
	for _, path := range scrolls {
		st, err := os.Stat(path)
		if err != nil {
			s.isIncomplete = true
			continue
		}
		if !st.IsDir() {
			path = filepath.Dir(path)
		}
		isNamed[realPath(path)] = true
		s.searchDir(realPath(path))
	}
	level := []string{realPath(root)}
	for range maxDepth + 1 {
		var next []string
		for _, dir := range level {
			if len(s.subdirs) < maxDirectories {
				next = append(next, s.searchDir(dir)...)
			}
		}
		level = next
	}
	for name, files := range s.declarations { // an inventory sets no variable of a module
		s.declarations[name] = slices.DeleteFunc(files, func(f file) bool {
			dir := filepath.Dir(f.path)
			return s.isModule[dir] && !isNamed[dir]
		})
	}
	maps.DeleteFunc(s.declarations, func(_ string, files []file) bool { return len(files) == 0 })
	return &s.Index
}

// Names returns the variables that a scroll declares or reads.
func (x *Index) Names() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(x.declarations)), maps.Keys(x.read))
}

// MayDeclare reports whether a scroll may declare the variable.
func (x *Index) MayDeclare(name string) bool { return x.isIncomplete || x.declarations[name] != nil }

// MayRead reports whether a scroll may read the variable through `hosts`.
func (x *Index) MayRead(name string) bool { return x.isIncomplete || x.readsAll || x.read[name] }

// IsSensitive reports whether a scroll declares the variable as sensitive.
func (x *Index) IsSensitive(name string) bool {
	return slices.ContainsFunc(x.declarations[name], func(f file) bool {
		return slices.ContainsFunc(declaration().FindAllStringSubmatchIndex(f.text, -1), func(at []int) bool {
			body, _, _ := strings.Cut(f.text[at[1]:], "\n}")
			if line, _, _ := strings.Cut(body, "\n"); strings.Count(line, "}") > strings.Count(line, "{") {
				body = line
			}
			return f.text[at[2]:at[3]] == name && sensitiveArgument().MatchString(body)
		})
	})
}

// FilesWithAttribute returns the files that declare the variable and mention the attribute.
func (x *Index) FilesWithAttribute(name, attribute string) (paths []string) {
	word := regexp.MustCompile(`\b` + regexp.QuoteMeta(attribute) + `\b`)
	for _, f := range x.declarations[name] {
		if word.MatchString(f.text) {
			paths = append(paths, f.path)
		}
	}
	return paths
}

type searcher struct {
	Index
	decode   func([]byte) ([]byte, error)
	isModule map[string]bool     // by directory
	subdirs  map[string][]string // has a key for each directory that was searched
}

// searchDir searches the files of a directory once, and returns its subdirectories.
func (s *searcher) searchDir(dir string) []string {
	if subdirs, isDone := s.subdirs[dir]; isDone {
		return subdirs
	}
	entries, err := os.ReadDir(dir)
	if err != nil { // like the source of a file glyph, which is no directory
		return nil
	}
	s.subdirs[dir], s.Paths = nil, append(s.Paths, dir)
	for _, entry := range entries {
		switch path := filepath.Join(dir, entry.Name()); {
		case strings.HasPrefix(entry.Name(), "."):
		case entry.IsDir():
			s.subdirs[dir] = append(s.subdirs[dir], path)
		case filepath.Ext(path) == ".hcl":
			s.searchScrollFile(path)
		case filepath.Ext(path) == ".tftpl":
			s.searchReferences(s.readText(path))
		}
	}
	return s.subdirs[dir]
}

func (s *searcher) searchScrollFile(path string) {
	text, dir := s.readText(path), filepath.Dir(path)
	s.searchReferences(text)
	for _, found := range declaration().FindAllStringSubmatch(text, -1) {
		s.declarations[found[1]] = append(s.declarations[found[1]], file{path, text})
	}
	for _, found := range templateCall().FindAllStringSubmatch(text, -1) {
		templates, _ := filepath.Glob(filepath.Join(dir, interpolation().ReplaceAllString(found[1], "*"))) // a bad pattern matches nothing
		for _, template := range templates {
			s.searchReferences(s.readText(template))
		}
	}
	for _, found := range moduleSource().FindAllStringSubmatch(text, -1) {
		module := found[1]
		if !filepath.IsAbs(module) {
			module = filepath.Join(dir, module)
		}
		module = realPath(module)
		s.isModule[module] = true
		s.searchDir(module)
	}
}

func (s *searcher) searchReferences(text string) {
	s.readsAll = s.readsAll || encodedHosts().MatchString(text)
	for _, at := range varsReference().FindAllStringSubmatchIndex(text, -1) {
		switch before := text[:at[0]]; {
		case !strings.HasSuffix(before, ".") && !strings.HasSuffix(before, `["`):
		case at[2] < 0 || at[5] > at[4]: // no name follows, or a computed one
			s.readsAll = true
		default:
			s.read[text[at[2]:at[3]]] = true
		}
	}
}

// readText returns the text of a regular file without its comment lines, or "" if a load could not read the file either.
func (s *searcher) readText(path string) string {
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Size() > maxFileSize {
		return ""
	}
	s.Paths = append(s.Paths, path)
	data, err := os.ReadFile(path)
	if err == nil {
		data, err = s.decode(data)
	}
	if err != nil {
		return ""
	}
	var text strings.Builder
	for line := range strings.Lines(string(data)) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") || strings.Contains(line, "${") {
			text.WriteString(line)
		}
	}
	return text.String()
}

// realPath makes a path absolute, and resolves its symbolic links if it exists.
func realPath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return path
}
