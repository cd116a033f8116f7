package formats

import (
	"bytes"
	"fmt"
	"slices"
)

// A yamlLevel is one of the nested containers that enclose a key. hit is the member that the key selects, or nil if
// that does not exist.
type yamlLevel struct {
	node  *yamlNode
	hit   *yamlEntry
	i     int
	merge int // where a merge key begins; -1 for none
}

// A yamlDoc is the parsed YAML document that is being edited.
type yamlDoc struct {
	*yamlReader
	from   int
	root   *yamlNode // nil if the document is empty or has only comments
	steps  []Step
	levels []yamlLevel // the existing mappings and lists that enclose the key, outermost first
}

var yamlDocs = memo[*yamlDoc]{limit: minTexts}

// openYAML reads one document. Its nodes are cached, and must not be modified.
func openYAML(text []byte, document int) (*yamlDoc, error) {
	cached, err := yamlDocs.with(document, text, func(text []byte) (*yamlDoc, error) { return scanYAML(text, document) })
	if err != nil {
		return nil, err
	}
	return &yamlDoc{yamlReader: &yamlReader{text: text, limit: cached.limit}, from: cached.from, root: cached.root}, nil
}

// scanYAML finds the positions of the values in one document.
func scanYAML(text []byte, document int) (*yamlDoc, error) {
	if isWide(text) {
		return nil, &PlaceError{Why: "it is UTF-16 or UTF-32 text; only UTF-8 can be edited"}
	}
	if err := checkEndings(text); err != nil {
		return nil, err
	}
	spans := yamlSpans(text)
	if document >= len(spans) {
		return nil, &PlaceError{Why: fmt.Sprintf("there is no document %d: the file has %d, numbered from 0", document, len(spans))}
	}
	span := spans[document]
	d := &yamlDoc{yamlReader: &yamlReader{text: text, limit: span.to}, from: span.from}
	pos := d.next(span.from, span.to)
	if pos >= span.to {
		return d, nil
	}
	start := d.lineStart(pos)
	onMarkerLine := start < span.from && bytes.HasSuffix(text[:span.from], []byte("---"))
	if onMarkerLine && !has("{[", text[pos]) {
		return nil, at(text, pos, "the document begins in the line of its marker; it cannot be edited there")
	}
	if bytes.IndexByte(text[start:pos], '\t') >= 0 {
		return nil, at(text, start, "a tab indents this line; YAML takes spaces only")
	}
	var err error
	if d.root, err = d.node(pos, span.to, -1, false); err != nil {
		return nil, err
	}
	if rest := d.next(d.root.end, span.to); rest < span.to {
		return nil, at(text, rest, "this is not indented as what it belongs to")
	}
	return d, nil
}

// A yamlSpan is the byte range of a document, without its "---" and "..." markers.
type yamlSpan struct{ from, to int }

// yamlSpans finds the documents of a stream.
func yamlSpans(text []byte) []yamlSpan {
	y := &yamlReader{text: text}
	first := textStart(text)
	var spans []yamlSpan
	from, marked := first, false
	flush := func(to int) {
		if marked || y.next(from, to) < to {
			spans = append(spans, yamlSpan{from, to})
		}
	}
	for line := first; line < len(text); line = y.nextLine(line) {
		switch {
		case marker(text[line:], "---"):
			flush(line)
			from, marked = line+3, true
		case marker(text[line:], "..."):
			flush(line)
			from, marked = y.nextLine(line), false
		case text[line] == '%' && !marked && y.next(from, line) >= line:
			from = y.nextLine(line)
		}
	}
	flush(len(text))
	if len(spans) == 0 {
		return []yamlSpan{{from, len(text)}}
	}
	return spans
}

// marker reports whether a line starts with the given document marker.
func marker(line []byte, mark string) bool {
	return bytes.HasPrefix(line, []byte(mark)) && (len(line) == 3 || isSpace(line[3]))
}

// walk follows a key as far as it exists, and records the containers in d.levels.
func (d *yamlDoc) walk(steps []Step) error {
	d.steps, d.levels = steps, nil
	n := d.root
	for _, step := range steps {
		if n == nil || n.kind == yamlNone {
			return nil
		}
		level, err := d.enter(n, step)
		if err != nil {
			return err
		}
		d.levels = append(d.levels, level)
		if level.hit == nil {
			return nil
		}
		n = level.hit.value
	}
	return nil
}

// last returns the node at which walk stopped, or nil if it stopped at a missing member.
func (d *yamlDoc) last() *yamlNode {
	if len(d.levels) == 0 {
		return d.root
	}
	if hit := d.levels[len(d.levels)-1].hit; hit != nil {
		return hit.value
	}
	return nil
}

// enter looks up one key component in a container.
func (d *yamlDoc) enter(n *yamlNode, step Step) (yamlLevel, error) {
	level := yamlLevel{node: n, i: -1, merge: -1}
	switch {
	case n.kind == yamlAlias:
		return level, at(d.text, n.start, "the key leads through an alias; %s", d.anchorOf(n))
	case !n.container():
		return level, through(d.text, n.start, "the key leads through it, and it is neither a mapping nor a list")
	case n.list(d.text):
		place, ok := step.index()
		if !ok {
			return level, through(d.text, n.start, "the key leads through it by the name "+quote(step.Name)+", but it is a list; its members have numbers, from 0")
		}
		if place < len(n.entries) {
			level.hit, level.i = n.entries[place], place
		}
		return level, nil
	case step.Place:
		return level, through(d.text, n.start, "the key leads through it by a number, but it is a mapping; write the name in quotes")
	}
	for i, e := range n.entries {
		if e.named && e.name == mergeKey {
			level.merge = e.key
		}
		if !e.named || e.name != step.Name {
			continue
		}
		if level.hit != nil {
			first := placeOf(d.text, level.hit.key, "")
			return level, at(d.text, e.key, "the name %s is there twice, in line %d, column %d too; golem cannot tell which of them counts",
				quote(step.Name), first.Line, first.Column)
		}
		level.hit, level.i = e, i
	}
	return level, nil
}

// mergeKey is YAML's key for inheriting the members of another mapping.
const mergeKey = "<<"

// unmerged refuses to remove or extend a key that is inherited through a merge key, because that would require editing
// the shared mapping. Overriding the whole value is allowed.
func (d *yamlDoc) unmerged(v any, w Wish) error {
	n := len(d.levels)
	if n == 0 || d.levels[n-1].merge < 0 {
		return nil
	}
	last, whole := d.levels[n-1], n == len(w.Steps)
	removesKey := whole && w.Absent
	setsValue := whole && !w.Absent && !w.Member
	editsOwnKey := last.hit != nil && !removesKey
	if editsOwnKey || setsValue {
		return nil
	}
	within, _ := lookup(v, w.Steps[:n-1])
	mapping, _ := within.(map[string]any)
	if !brings(mapping[mergeKey], w.Steps[n-1].Name) {
		return nil
	}
	return at(d.text, last.merge, "this merge key brings %s, and what it stands for may be used elsewhere too", quote(w.Steps[n-1].Name))
}

// brings reports whether the value of a merge key provides the given name.
func brings(merged any, name string) bool {
	switch v := merged.(type) {
	case map[string]any:
		_, there := v[name]
		return there || brings(v[mergeKey], name)
	case []any:
		return slices.ContainsFunc(v, func(one any) bool { return brings(one, name) })
	}
	return false
}

// known fails if the YAML library finds a key that golem's parser does not, because its name is written as an alias,
// with a tag or in brackets.
func (d *yamlDoc) known(v any) error {
	if len(d.levels) == 0 {
		return nil
	}
	l := d.levels[len(d.levels)-1]
	if _, there := lookup(v, d.steps[:len(d.levels)]); l.hit != nil || !there {
		return nil
	}
	for _, e := range l.node.entries {
		if !e.named {
			return at(d.text, e.key, "this name is spelled in a way that cannot be edited around")
		}
	}
	return at(d.text, l.node.start, "the name %s cannot be told from the others here", quote(d.steps[len(d.levels)-1].Name))
}
