package edit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var RegionKind = port.Kind{
	Sort: port.PathSort, Traced: true,
	Kind: scrolls.Kind{
		Name: "region", Renames: true, Version: 1, SharedByScrolls: true, LabelAttr: "name", Divided: true,
		Doc: "A block of lines in a file that is also edited by others. Two lines mark the block: `# BEGIN golem NAME` and `# END " +
			"golem NAME`. golem adds it at the end, or where `before` or `after` says, with the same line ending as its " +
			"neighbours. golem takes over an existing block with the same markers, and keeps its original content. golem refuses " +
			"a file with broken markers, and names the line. If the path is a link, golem edits the real file. golem creates a " +
			"missing file. When you remove the glyph from the scroll, only the block is removed, or its original content comes " +
			"back. A file that golem created is removed if nothing else was added.",
		Attrs: []scrolls.Attr{
			pathAttr,
			{Name: "name", Type: cty.String, Doc: "The name of the block in its markers. Defaults to the label."},
			{Name: "content", Type: cty.String, Exposed: scrolls.InContent, Required: true, Doc: "The lines between the markers. May be a heredoc, or empty."},
			{
				Name: "comment", Type: cty.String, Exposed: scrolls.InContent, Default: "by the file's name, else `#`",
				Doc: "How the file writes comments: the start and, after a space, the end, like `//` or `<!-- -->`.",
			},
			{Name: "marker_begin", Type: cty.String, Exposed: scrolls.InContent, Doc: "The whole line that begins the block, instead of the usual one."},
			{Name: "marker_end", Type: cty.String, Exposed: scrolls.InContent, Doc: "The whole line that ends the block, instead of the usual one."},
			beforeAttr, afterAttr,
			{Name: "indent", Type: cty.String, Default: "none", Doc: "The indentation of every line, including the markers: spaces and tabs, or a number of spaces."},
			ValidateAttr,
		},
		Identity: func(a scrolls.Attrs) []string { return []string{pathOf(a), regionArgumentsOf(a).name} },
		Check:    checkRegion, Canonical: canonicalRegion,
		Surface: func(a scrolls.Attrs) (string, bool) { return pathOf(a), false },
	},
	Shape: "region:PATH:NAME",
	Edit:  &port.Edit{Put: putRegion, Peel: peelRegion, Holds: regionHolds, Tell: describe},
}

// canonicalRegion makes content with and without a final newline equal.
func canonicalRegion(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a, "validate")
	args := regionArgumentsOf(a)
	c["content"] = strings.Join(regionBody(args), "\n")
	c["indent"] = regionIndent(args)
	return c
}

func checkRegion(a scrolls.Attrs) []scrolls.Problem {
	args := regionArgumentsOf(a)
	problems := port.Problems(append(host.CheckPath("path", args.path), checkRegexps(a, "before", "after")...))
	if args.isBetween() {
		problems.Add("before", "Both before and after are set", "Both before and after say where it goes. Keep one.")
	}
	problems = append(problems, CheckValidate(a)...)
	problems = append(problems, checkMarkers(a, args)...)
	if len(problems) > 0 {
		return problems
	}
	begin, end := args.markers()
	for i, line := range regionBody(args) {
		if is := strings.Trim(line, " \t"); is == begin || is == end {
			problems.Addf("content", "Content holds a marker", "Line %d of it is %q, which marks where the block begins or ends.", i+1, is)
		}
	}
	if strings.ContainsRune(args.content, 0) {
		problems.Add("content", "Content holds a NUL byte", "A block is lines of text.")
	}
	return problems
}

// checkMarkers checks the arguments that make up a block's markers.
func checkMarkers(a scrolls.Attrs, args regionArguments) []scrolls.Problem {
	var problems port.Problems
	for _, attr := range []string{"name", "comment", "marker_begin", "marker_end"} {
		text, ok := a[attr].(string)
		switch {
		case !ok:
		case strings.Trim(text, " \t") == "":
			problems.Add(attr, "Marker is empty", "An empty line marks nothing: any other empty line would be taken for it.")
		case strings.ContainsAny(text, "\n\r\x00"):
			problems.Add(attr, "Marker holds a line break", "A marker is one line.")
		}
	}
	begins, ends := args.hasMarkerBegin, args.hasMarkerEnd
	switch {
	case begins && !ends:
		problems.Add("marker_begin", "Only one marker", "Write marker_end too.")
	case ends && !begins:
		problems.Add("marker_end", "Only one marker", "Write marker_begin too.")
	case begins && args.hasComment:
		problems.Add("comment", "Argument does not apply here", "marker_begin and marker_end are the whole lines.")
	case begins && strings.Trim(args.markerBegin, " \t") == strings.Trim(args.markerEnd, " \t"):
		problems.Add("marker_end", "Markers are the same", "Where the block begins cannot be told from where it ends.")
	case !begins && !args.hasComment && commentStyle(args.path) == "":
		problems.Add("path", "File type has no comments",
			"A file of this type holds none that could mark a block. Use an entry, declare the whole file, or write comment or the markers.")
	case !begins:
		if _, last := commentParts(args); last != "" && strings.Contains(args.name, last) {
			problems.Add("name", "Marker would end its comment", fmt.Sprintf("It holds %q, which ends the comment.", last))
		}
	}
	if strings.Trim(args.indent, " \t") != "" {
		if n, err := strconv.Atoi(args.indent); err != nil || n < 0 || n > 200 {
			problems.Add("indent", "Not an indentation", "Write spaces and tabs, or a number of spaces up to 200.")
		}
	}
	return problems
}

// RegionMarkers returns the lines that begin and end a region, without indentation.
func RegionMarkers(a scrolls.Attrs) (begin, end string) { return regionArgumentsOf(a).markers() }

func (args regionArguments) markers() (begin, end string) {
	if args.markerBegin != "" {
		return strings.Trim(args.markerBegin, " \t"), strings.Trim(args.markerEnd, " \t")
	}
	first, last := commentParts(args)
	mark := func(word string) string {
		return strings.Trim(strings.Join([]string{first, word, "golem", args.name, last}, " "), " \t")
	}
	return mark("BEGIN"), mark("END")
}

func regionIndent(args regionArguments) string {
	if n, err := strconv.Atoi(args.indent); err == nil {
		return strings.Repeat(" ", n)
	}
	return args.indent
}

// regionBody returns the lines between the markers, without endings.
func regionBody(args regionArguments) []string {
	if args.content == "" {
		return nil
	}
	lines := strings.Split(strings.TrimSuffix(args.content, "\n"), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], "\r") // a carriage return is part of a CRLF line ending
	}
	return lines
}

// RegionLines returns all lines of a block, markers included, without endings.
func RegionLines(a scrolls.Attrs) [][]byte { return regionArgumentsOf(a).lines() }

func (args regionArguments) lines() [][]byte {
	begin, end := args.markers()
	indent := regionIndent(args)
	lines := [][]byte{[]byte(indent + begin)}
	for _, line := range regionBody(args) {
		if line != "" {
			line = indent + line
		}
		lines = append(lines, []byte(line))
	}
	return append(lines, []byte(indent+end))
}

// A block is a region found in a text. It occupies text[start:stop], and its final line ending is text[stop:end].
type block struct {
	start, stop, end int
	Lines            [][]byte
}

// hasLines reports whether the block consists of exactly these lines.
func (b *block) hasLines(lines [][]byte) bool {
	return bytes.Equal(bytes.Join(b.Lines, []byte("\n")), bytes.Join(lines, []byte("\n")))
}

// findBlock finds a region by its markers; nil if there are none. Markers that do not enclose exactly one
// block are an error that names the line.
func findBlock(args regionArguments, content []byte) (*block, error) {
	begin, end := args.markers()
	var found, open *block
	broken := func(r row, format string, args ...any) error {
		return rowError("path", "Markers are broken", rowNumber(content, r.start), format, args...)
	}
	for r := range rowsWith(content, []byte(begin), []byte(end)) {
		is := string(bytes.Trim(content[r.start:r.stop], " \t"))
		if is == begin {
			if open != nil {
				return nil, broken(r, "the block %q that begins in line %d begins again before it ends", args.name, rowNumber(content, open.start)+1)
			}
			if found != nil {
				return nil, broken(r, "a second block %q begins; the first is in line %d", args.name, rowNumber(content, found.start)+1)
			}
			open = &block{start: r.start}
		}
		if is != end {
			continue
		}
		if open == nil {
			return nil, broken(r, "the block %q ends, and no line before marks where it begins: %s", args.name, begin)
		}
		open.stop, open.end = r.stop, r.end
		found, open = open, nil
	}
	if open != nil {
		return nil, broken(row{start: open.start}, "the block %q begins, and no line after marks where it ends: %s", args.name, end)
	}
	if found != nil {
		for _, r := range rows(content[found.start:found.end]) {
			found.Lines = append(found.Lines, content[found.start+r.start:found.start+r.stop])
		}
	}
	return found, nil
}

// A regionInverse is the undo data of a region. Added and Old are both empty if the region was already correct.
type regionInverse struct {
	// Added is the undo data of a block that golem inserted.
	Added *lineInverse `json:"added,omitempty"`
	// Old is the block that golem replaced, without its final line ending. End is the line ending that it used, like "\n".
	Old host.Bytes `json:"old,omitempty"`
	End string     `json:"end,omitempty"`
	// Comment is the comment syntax that golem chose for the markers, if the glyph declares none.
	Comment string `json:"comment,omitempty"`
}

// putRegion implements port.Edit.Put: it adds the block to content, or replaces the existing block.
func putRegion(g *scrolls.Glyph, content []byte, hint int) (port.PutResult, error) {
	if isUTF16(content) {
		return port.PutResult{}, errUTF16
	}
	args := regionArgumentsOf(g.Attrs)
	lines, comment := args.lines(), ""
	if choosesComment(args) {
		comment = commentOf(args)
	}
	there, err := findBlock(args, content)
	switch {
	case err != nil:
		return port.PutResult{}, err
	case there == nil:
		at, err := insertionPoint(args.placement, content, hint)
		if err != nil {
			return port.PutResult{}, err
		}
		out, inv := insert(content, at, lines...)
		return port.PutResult{Content: out, Inverse: host.Encode(regionInverse{Added: &inv, Comment: comment}), Changed: true}, nil
	case there.hasLines(lines):
		return port.PutResult{Content: content, Inverse: host.Encode(regionInverse{Comment: comment})}, nil
	}
	old := content[there.start:there.stop]
	inv := regionInverse{Old: host.Bytes(old), End: ending(content, there.start+bytes.IndexByte(old, '\n')+1), Comment: comment}
	out := splice(content, there.start, there.stop, bytes.Join(lines, []byte(inv.End)))
	return port.PutResult{Content: out, Inverse: host.Encode(inv), Changed: true}, nil
}

// splice replaces the bytes between two offsets.
func splice(content []byte, from, to int, with []byte) []byte {
	return slices.Concat(content[:from], with, content[to:])
}

// peelRegion implements port.Edit.Peel: it undoes the region in content. A block that somebody has changed is returned
// in Lost.
func peelRegion(g *scrolls.Glyph, inverse json.RawMessage, content []byte) port.PeelResult {
	kept := port.PeelResult{Content: content, Tail: -1}
	var inv regionInverse
	if json.Unmarshal(inverse, &inv) != nil || (inv.Added == nil && inv.Old == "") {
		return kept
	}
	args := regionArgumentsOf(regionAsPut(g, inverse).Attrs)
	there, err := findBlock(args, content)
	if err != nil || there == nil {
		if err != nil {
			kept.Why = err.Error()
		}
		if inv.Old != "" {
			kept.Lose(inv.Old)
		}
		return kept
	}
	res := port.PeelResult{Tail: len(content) - there.end}
	if !there.hasLines(args.lines()) {
		res.Lose(host.Bytes(content[there.start:there.stop]))
	}
	if inv.Added != nil {
		res.Content = inv.Added.cut(content, there.start, there.end)
		return res
	}
	old := []byte(inv.Old)
	first := there.start + bytes.IndexByte(content[there.start:], '\n') + 1
	if end := ending(content, first); end != inv.End {
		old = withEnding(old, end)
	}
	res.Content = splice(content, there.start, there.stop, old)
	return res
}

// regionHolds implements port.Edit.Holds: it reports whether content already has the declared block.
func regionHolds(g *scrolls.Glyph, content []byte) bool {
	args := regionArgumentsOf(g.Attrs)
	there, err := findBlock(args, content)
	return err == nil && there != nil && there.hasLines(args.lines())
}

// summarizeRegion describes for the plan whether a region was added or replaced an existing block, and how it is undone.
func summarizeRegion(inverse json.RawMessage) Summary {
	var inv regionInverse
	if json.Unmarshal(inverse, &inv) == nil && inv.Old != "" {
		return Summary{Did: "takes over the existing block; its original content is kept", Back: "the block's original content comes back"}
	}
	return added("block")
}

// ReadRegion takes a region's "path" and "name" arguments, and finds that block in content. It returns the arguments with
// the block's content and indentation added.
func ReadRegion(a scrolls.Attrs, content []byte) (scrolls.Attrs, error) {
	args := regionArgumentsOf(a)
	block, err := findBlock(args, content)
	if err != nil {
		return nil, port.Refuse("%v", err)
	}
	if block == nil {
		begin, _ := args.markers()
		return nil, port.Refuse("no line of %s is %q", host.Quoted(args.path), begin)
	}
	first := string(block.Lines[0])
	indent := first[:len(first)-len(strings.TrimLeft(first, " \t"))]
	if indent != "" {
		a["indent"] = indent
	}
	var body strings.Builder
	for _, line := range block.Lines[1 : len(block.Lines)-1] {
		body.WriteString(strings.TrimPrefix(string(line), indent) + "\n")
	}
	a["content"] = body.String()
	if !scrolls.Spellable(body.String()) || !regionHolds(&scrolls.Glyph{Kind: RegionKind.Name, Attrs: a}, content) {
		return nil, port.Refuse("what is in the block cannot be said in a scroll as it is")
	}
	return a, nil
}
