package scrolls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/agefile"
)

// dropValueFiles removes each *.vars.hcl from the files of a scroll or module that only assigns values, and would be an
// error as a part of it. dir is the user's name for their directory.
func (s *sourceFiles) dropValueFiles(files []string, dir string) ([]string, error) {
	kept := slices.DeleteFunc(slices.Clone(files), func(name string) bool {
		if !strings.HasSuffix(name, valueFileSuffix) || !s.isValueFile(name, files) {
			return false
		}
		s.trackPath(name) // an edit could make the file a part of the scroll
		return true
	})
	if len(kept) == 0 {
		return nil, fmt.Errorf("read scroll directory %s: %w", dir, ErrNoScroll)
	}
	return kept, nil
}

const valueFileSuffix = ".vars.hcl"

func (s *sourceFiles) isValueFile(name string, all []string) bool {
	body, isEncrypted := s.peek(name)
	if body == nil || len(body.Blocks) > 0 {
		return isEncrypted
	}
	for key, attr := range body.Attributes {
		if !mayBeTopArgument(attr) || s.isWrittenInScroll(key, all) {
			return true
		}
	}
	return false
}

// mayBeTopArgument reports whether attr could be valid at the top of a scroll.
func mayBeTopArgument(attr *hclsyntax.Attribute) bool {
	value, diags := attr.Expr.Value(nil)
	isText := !diags.HasErrors() && !value.IsNull() && value.Type() == cty.String
	switch {
	case !slices.Contains(topArguments, attr.Name):
		return false
	case attr.Name == "name" && isText:
		return validName().MatchString(value.AsString())
	}
	return true
}

// isWrittenInScroll reports whether one of files that is certainly a part of the scroll has a top-level argument.
func (s *sourceFiles) isWrittenInScroll(argument string, files []string) bool {
	return slices.ContainsFunc(files, func(name string) bool {
		body, _ := s.peek(name)
		if body == nil || body.Attributes[argument] == nil {
			return false
		}
		return len(body.Blocks) > 0 || !strings.HasSuffix(name, valueFileSuffix)
	})
}

// peek parses a file without making it a part of the load. body is nil after any error, which the load then reports.
func (s *sourceFiles) peek(name string) (body *hclsyntax.Body, isEncrypted bool) {
	src, err := s.readUnsaved(name)
	if agefile.IsEncrypted(src) {
		return nil, true
	}
	if err == nil {
		src, err = decodeSource("scroll", name, src)
	}
	if err != nil {
		return nil, false
	}
	if file, diags := parseFile(toUnixNewlines(src), name); !diags.HasErrors() {
		body, _ = file.Body.(*hclsyntax.Body)
	}
	return body, false
}
