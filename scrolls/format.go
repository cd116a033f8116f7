package scrolls

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"golem/scrolls/agefile"
	"golem/scrolls/syntax"
)

// Parse returns the syntax tree of a file, for an editor. After syntax errors, the tree is partial.
func Parse(src []byte, name string) (*hcl.File, hcl.Diagnostics) {
	return syntax.ParseConfig(src, name)
}

// Format returns src in HCL's canonical layout. Syntax errors are returned as *Diagnostics.
func Format(src []byte, name string) ([]byte, error) {
	src, err := Decoded(src)
	if err == nil {
		err = syntax.Check(src, name)
	}
	if err != nil {
		return nil, fmt.Errorf("format %s: %w", name, err)
	}
	var formatted []byte
	err = ReadWithinLimits("scroll", name, func() error {
		file, diags := parseFile(src, name)
		if diags.HasErrors() {
			return &Diagnostics{All: diags, Files: map[string]*hcl.File{name: file}}
		}
		formatted = hclwrite.Format(src)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return formatted, nil
}

// FormatFile returns a file's current and formatted contents. An encrypted file is returned unchanged.
func FormatFile(name string) (src, next []byte, err error) {
	if src, err = readBytes("scroll", name); err != nil || agefile.IsEncrypted(src) {
		return src, src, err
	}
	if src, err = decodeSource("scroll", name, src); err != nil {
		return nil, nil, err
	}
	next, err = Format(src, name)
	return src, next, err
}

// Files lists the scroll files and variable files in dir, sorted by name.
func Files(dir string) ([]string, error) {
	files, vars, err := listSourceFiles(dir, dir, true)
	if len(vars) > 0 && errors.Is(err, ErrNoScroll) {
		err = nil
	}
	files = append(files, vars...)
	slices.Sort(files)
	return files, err
}
