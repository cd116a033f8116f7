package scrolls

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"golang.org/x/text/unicode/norm"

	"golem/internal/pattern"
)

// sourceFiles finds, reads and parses the files of a load. It remembers each file for snippets, for the scroll's digest,
// and for Scroll.InputsAmong.
type sourceFiles struct {
	links map[string]bool // the answers of hasLinkIn

	opts   *Options
	log    *problemLog
	budget *budget

	// source is the absolute path of the scroll, and dir that of its directory. displayDir is dir as the user wrote it.
	source, dir, displayDir string
	byName                  map[string]*hcl.File // Scroll.Files
	parsed                  *ParseCache          // Options.Parsed, or else a cache for this load alone
	digest                  digester
	inputs                  inputList
}

func newSourceFiles(o *Options, log *problemLog, b *budget) *sourceFiles {
	return &sourceFiles{opts: o, log: log, budget: b, byName: map[string]*hcl.File{}, parsed: cmp.Or(o.Parsed, &ParseCache{})}
}

// parseScroll parses the files of the scroll at path, and lists its variable files. root is nil after an error.
func (s *sourceFiles) parseScroll(path string) (root *hclsyntax.Body, varFiles []string, err error) {
	files, varFiles, err := s.findFiles(path)
	if err != nil {
		return nil, nil, err
	}
	bodies, err := s.parseFiles(files, "")
	if err != nil || s.log.diags.HasErrors() {
		return nil, nil, err
	}
	return mergeBodies(bodies), varFiles, nil
}

// parseText parses a scroll that has no file. It returns nil after recording an error.
func (s *sourceFiles) parseText(text, name string) *hclsyntax.Body {
	file, diags := parseFile([]byte(text), name)
	s.log.diags = append(s.log.diags, diags...)
	s.byName[name], s.source, s.dir = file, name, "/"
	if diags.HasErrors() {
		return nil
	}
	body, _ := file.Body.(*hclsyntax.Body)
	return body
}

// CheckPath returns the error that Load would return if path has no scroll, without loading it.
func CheckPath(path string) error {
	_, _, err := (&sourceFiles{opts: &Options{}}).findFiles(path)
	return err
}

// findFiles lists the files of a scroll and its variable files.
func (s *sourceFiles) findFiles(path string) (files, vars []string, err error) {
	abs, err := Abs(path)
	if err != nil {
		return nil, nil, fmt.Errorf("find scroll %s: %w", path, err)
	}
	s.trackPath(path)
	st, err := os.Stat(path)
	if err != nil {
		return nil, nil, fmt.Errorf("read scroll %s: %w", path, unwrapPathError(err))
	}
	if cleaned, err := os.Stat(filepath.Clean(path)); err != nil || !os.SameFile(st, cleaned) {
		path = abs // path has ".." after a symbolic link, which filepath.Join would remove wrongly
	}
	s.source, s.dir = abs, abs
	dir := path
	if !st.IsDir() {
		s.dir, dir = filepath.Dir(abs), filepath.Dir(path)
	}
	s.displayDir = dir
	s.trackPath(s.dir)
	s.inputs.add(s.dir, variableFilePattern)
	files, vars, err = listSourceFiles(s.dir, dir, st.IsDir())
	if err == nil && !st.IsDir() {
		files = []string{path}
	}
	if err == nil && st.IsDir() {
		s.inputs.add(s.dir, scrollFilePattern)
		err = s.checkInventoryFile(dir)
	}
	if inv := s.opts.Inventory; err == nil && inv != nil && st.IsDir() {
		if files = slices.DeleteFunc(files, inv.isFile); len(files) == 0 {
			err = fmt.Errorf("read scroll directory %s: %w", dir, ErrNoScroll)
		}
	}
	if err == nil && st.IsDir() {
		files, err = s.dropValueFiles(files, dir)
	}
	return files, vars, err
}

// listSourceFiles lists the variable files in the directory at and, if whole is set, its scroll files. The results
// begin with dir, the user's name for that directory.
func listSourceFiles(at, dir string, whole bool) (files, vars []string, err error) {
	entries, err := os.ReadDir(at)
	if err != nil {
		return nil, nil, fmt.Errorf("read scroll directory %s: %w", dir, unwrapPathError(err))
	}
	for _, entry := range entries {
		name := entry.Name()
		switch {
		case strings.HasPrefix(name, "."), name == InventoryFile:
		case strings.HasSuffix(name, ".auto.vars.hcl"):
			vars = append(vars, filepath.Join(dir, name))
		case whole && strings.HasSuffix(name, ".hcl"):
			files = append(files, filepath.Join(dir, name))
		}
	}
	if whole && len(files) == 0 {
		return nil, vars, fmt.Errorf("read scroll directory %s: %w", dir, ErrNoScroll)
	}
	return files, vars, nil
}

// parseFiles reads and parses files concurrently, and returns their bodies in order. shown is the module's directory,
// relative to the root module's.
func (s *sourceFiles) parseFiles(files []string, shown string) ([]*hclsyntax.Body, error) {
	type result struct {
		file  *hcl.File
		diags hcl.Diagnostics
		src   []byte
		err   error
	}
	if len(files) == 1 {
		s.budget.setInput("scroll", files[0])
	} else if len(files) > 1 {
		s.budget.setInput("scroll directory", filepath.Dir(files[0]))
	}
	results := make([]result, len(files))
	var wait sync.WaitGroup
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, name := range files {
		s.trackPath(name)
		wait.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			r := &results[i]
			r.src, r.file, r.diags, r.err = s.readScrollFile(name)
		})
	}
	wait.Wait()
	var bodies []*hclsyntax.Body
	for i, r := range results {
		if r.err != nil {
			return nil, r.err
		}
		s.digest.add("source", filepath.Join(shown, filepath.Base(files[i])), r.src)
		s.byName[files[i]] = r.file
		s.log.diags = append(s.log.diags, r.diags...)
		if len(files) > 1 && len(bytes.TrimSpace(r.src)) == 0 {
			s.log.fail("File is blank", "golem would undo everything that this file declared before. Remove the file, or write a comment in it.", hcl.Range{Filename: files[i], Start: hcl.InitialPos, End: hcl.InitialPos})
		}
		if body, ok := r.file.Body.(*hclsyntax.Body); ok {
			bodies = append(bodies, body)
		}
	}
	return bodies, nil
}

// readUnsaved reads a file of the scroll. An editor's unsaved buffer overrides the file on disk.
func (s *sourceFiles) readUnsaved(name string) ([]byte, error) {
	if text, open := s.opts.Unsaved[name]; open {
		return []byte(text), nil
	}
	return readBytes("scroll", name)
}

// readScrollFile reads and parses one file.
func (s *sourceFiles) readScrollFile(name string) (src []byte, file *hcl.File, diags hcl.Diagnostics, err error) {
	src, err = s.readUnsaved(name)
	if err == nil {
		src, err = decodeSource("scroll", name, src)
	}
	if err != nil {
		return nil, nil, nil, err
	}
	src = toUnixNewlines(src)
	file, diags = s.parsed.file(src, name)
	return src, file, diags, nil
}

func mergeBodies(bodies []*hclsyntax.Body) *hclsyntax.Body {
	if len(bodies) == 1 {
		return bodies[0]
	}
	all := &hclsyntax.Body{Attributes: hclsyntax.Attributes{}}
	for _, b := range bodies {
		all.Blocks = append(all.Blocks, b.Blocks...)
		for name, attr := range b.Attributes {
			if _, twice := all.Attributes[name]; twice {
				// Keep the duplicate under an impossible name, so that readName can report it.
				name += "\x00" + attr.SrcRange.Filename
			}
			all.Attributes[name] = attr
		}
		if all.SrcRange.Filename == "" {
			all.SrcRange = b.SrcRange
		}
	}
	return all
}

// sortedAttrs lists a body's arguments in source order.
func sortedAttrs(body *hclsyntax.Body) []string {
	type place struct {
		name string
		at   *hcl.Range
	}
	all := make([]place, 0, 8) // enough for most blocks
	for name, attr := range body.Attributes {
		all = append(all, place{name, &attr.SrcRange})
	}
	slices.SortFunc(all, func(a, b place) int {
		return cmp.Or(strings.Compare(a.at.Filename, b.at.Filename), a.at.Start.Byte-b.at.Start.Byte)
	})
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].name
	}
	return names
}

// isChangedByNFC reports whether Unicode normalization changes the source text in a range.
func (s *sourceFiles) isChangedByNFC(at hcl.Range) bool {
	file := s.byName[at.Filename]
	if file == nil || !at.CanSliceBytes(file.Bytes) {
		return false
	}
	text := at.SliceBytes(file.Bytes)
	if bytes.Contains(text, []byte(`\u`)) || bytes.Contains(text, []byte(`\U`)) {
		text = unescapeRunes(text)
	}
	return !norm.NFC.IsNormal(text)
}

// escapedRune matches a \u or \U escape in an HCL string.
var escapedRune = pattern.Of(`\\u[0-9A-Fa-f]{4}|\\U[0-9A-Fa-f]{8}`)

// unescapeRunes replaces the \u and \U escapes in src with their characters.
func unescapeRunes(src []byte) []byte {
	return escapedRune().ReplaceAllFunc(src, func(escape []byte) []byte {
		r, err := strconv.ParseUint(string(escape[2:]), 16, 32)
		if err != nil || r > unicode.MaxRune {
			return escape
		}
		return utf8.AppendRune(nil, rune(r))
	})
}
