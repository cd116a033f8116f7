package scrolls

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"golem/scrolls/syntax"
)

// A packedScroll is the form in which a scroll is sent to a remote host. It omits the source text, which may contain
// other hosts' values.
type packedScroll struct {
	Scroll *Scroll       `json:"scroll"`
	Source ExactText     `json:"source"`
	Dir    ExactText     `json:"dir"`
	Types  []string      `json:"types"`
	Glyphs []packedGlyph `json:"glyphs"` // in the order of everyGlyph
}

// A packedGlyph holds the fields that a Glyph's JSON does not preserve.
type packedGlyph struct {
	Exact  ExactAttrs           `json:"exact,omitempty"`
	Places map[string][6]int32  `json:"places,omitempty"`
	Files  map[string]ExactText `json:"files,omitempty"` // a local file's hash, or hostFilePrefix and a remote path
}

// A PackedFile is a local file that a packed scroll refers to by its hash.
type PackedFile struct {
	Path   string
	SHA256 string
}

// everyGlyph lists the glyphs, the checks and the data blocks.
func (s *Scroll) everyGlyph() (all []*Glyph) {
	for _, leaf := range s.Leaves {
		all = append(append(all, leaf.Glyphs...), leaf.Checks...)
	}
	for _, d := range s.Data {
		all = append(all, d.Glyph)
	}
	return all
}

// Pack encodes the scroll for UnpackScroll, and lists the files of this machine that its glyphs need. Afterwards the
// glyphs have no Files.
func (s *Scroll) Pack() (data []byte, files []PackedFile, err error) {
	own := *s
	own.Files = nil
	p := packedScroll{Scroll: &own, Source: ExactText(s.Source), Dir: ExactText(s.Dir), Types: slices.Sorted(maps.Keys(s.blockTypes))}
	paths := map[string]string{}
	for _, g := range s.everyGlyph() {
		more := packedGlyph{Exact: g.Attrs.Exact(), Places: map[string][6]int32{}, Files: map[string]ExactText{}}
		for _, w := range g.attrRanges {
			more.Places[w.attr] = [6]int32{w.start.line, w.start.column, w.start.byte, w.end.line, w.end.column, w.end.byte}
		}
		for attr, path := range g.Files {
			if more.Files[attr] = ExactText(path); !strings.HasPrefix(path, hostFilePrefix) {
				hash := g.fileHash(attr)
				more.Files[attr], paths[hash] = ExactText(hash), path
			}
		}
		p.Glyphs, g.Files = append(p.Glyphs, more), nil
	}
	for _, hash := range slices.Sorted(maps.Keys(paths)) {
		files = append(files, PackedFile{paths[hash], hash})
	}
	if data, err = json.Marshal(p); err != nil {
		return nil, nil, fmt.Errorf("encode the scroll: %w", err)
	}
	return data, files, nil
}

func (g *Glyph) fileHash(file string) string {
	attr, name, inFolder := strings.Cut(file, "/")
	ref, _ := g.Attrs[attr].(map[string]any)
	if inFolder {
		ref, _ = ref[name].(map[string]any)
	}
	hash, _ := ref["sha256"].(string)
	return hash
}

// UnpackScroll decodes the result of Pack. locate returns the path of the file with a given hash, or "" if the journal
// has its contents.
func UnpackScroll(data []byte, locate func(hash string) string) (*Scroll, error) {
	var p packedScroll
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	err := dec.Decode(&p)
	if err == nil && (p.Scroll == nil || len(p.Scroll.everyGlyph()) != len(p.Glyphs)) {
		err = errors.New("it is not whole")
	}
	if err != nil {
		return nil, fmt.Errorf("decode the scroll: %w", err)
	}
	s := p.Scroll
	s.Source, s.Dir, s.blockTypes = string(p.Source), string(p.Dir), map[string]bool{}
	for _, name := range p.Types {
		s.blockTypes[name] = true
	}
	for i, g := range s.everyGlyph() {
		if err := p.Glyphs[i].restore(g, locate); err != nil {
			return nil, fmt.Errorf("decode glyph %s: %w", g.Key, err)
		}
	}
	return s, nil
}

func (p packedGlyph) restore(g *Glyph, locate func(hash string) string) (err error) {
	for attr, at := range p.Places {
		g.attrRanges = append(g.attrRanges, attrRange{attr, compactPos{at[0], at[1], at[2]}, compactPos{at[3], at[4], at[5]}})
	}
	for attr, file := range p.Files {
		path, onHost := strings.CutPrefix(string(file), hostFilePrefix)
		if !onHost {
			path = locate(path)
		}
		if path == "" {
			continue
		}
		if g.Files == nil {
			g.Files = map[string]string{}
		}
		g.Files[attr] = path
	}
	if p.Exact != nil {
		g.Attrs, err = p.Exact.Attrs()
	}
	return err
}

// A SourceText is an HCL file from a remote host.
type SourceText struct {
	Name string `json:"Name"`
	Text []byte `json:"Text"`
}

// Retell converts the errors that a remote host reported back into Diagnostics. Snippets come from s.Files, or from
// own, the source files that the host sent.
func (s *Scroll) Retell(reported []Told, own []SourceText) *Diagnostics {
	d := &Diagnostics{Files: s.parsedFiles()}
	for _, source := range own {
		if d.Files[source.Name] == nil && syntax.Check(source.Text, source.Name) == nil {
			d.Files[source.Name], _ = parseFile(source.Text, source.Name) // the host has already reported any syntax errors
		}
	}
	for _, t := range reported {
		one := &hcl.Diagnostic{Severity: hcl.DiagError, Summary: t.Summary, Detail: t.Detail}
		if at := t.Range; at != nil && at.isWithin(d.Files[at.File]) {
			one.Subject = &hcl.Range{Filename: at.File, Start: hcl.Pos(at.Start), End: hcl.Pos(at.End)}
		} else if at != nil {
			one.Detail = fmt.Sprintf("%s:%d: %s", at.File, at.Start.Line, t.Detail)
		}
		d.All = append(d.All, one)
	}
	return d
}

func (r *ToldRange) isWithin(file *hcl.File) bool {
	return file != nil && 0 <= r.Start.Byte && r.Start.Byte <= r.End.Byte && r.End.Byte <= len(file.Bytes) &&
		1 <= r.Start.Line && r.Start.Line <= r.Start.Byte+1
}
