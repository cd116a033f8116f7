package formats

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
)

// A row is one logical line: a key with its value, a section header, a comment, or other text.
type row struct {
	start, end  int // with its line ending
	kind        rowKind
	block       int // an index into sheet.blocks
	key         string
	keyStart    int
	keyEnd      int // the offset after the key
	val, valEnd int
	bare        bool   // a key that has no value
	parts       []part // the components of a dotted TOML key
	open        bool   // the value is unfinished, as after a trailing backslash, and would swallow a line added below
	doubt       string // why the row is too ambiguous to edit; "" if it is editable
}

func (r *row) isPairOrHeader() bool { return r.kind == pairRow || r.kind == headRow }

func (r *row) isBlankOrHeader() bool { return r.kind == blankRow || r.kind == headRow }

type rowKind int

const (
	blankRow rowKind = iota
	commentRow
	headRow
	pairRow
	otherRow
)

// A block is a section: a header and the rows below it. A text's first block has no header.
type block struct {
	name string
	head int    // the index of the header row; -1 for none
	path []part // the table's path, in TOML
}

// A sheet is a text that is parsed into rows and sections.
type sheet struct {
	text    []byte
	rows    []row
	blocks  []block
	dialect dialect
	aim     target // the key that is being edited
	// hasKeywords is true if only white space need separate a key from its value.
	hasKeywords bool
	// indent is the indentation of the last line that certainly began a key, or -1. A deeper line may continue that
	// key's value. unsure is true if the next line may continue the value however it is indented.
	indent int
	unsure bool
	// contexts caches the hashes of the rows.
	contexts []string
}

// newSheet returns an unparsed sheet, with capacity for one row per line up to a limit.
func newSheet(text []byte) *sheet {
	room := min(bytes.Count(text, []byte("\n"))+1, 1<<14)
	return &sheet{text: text, blocks: []block{{head: -1}}, rows: make([]row, 0, room)}
}

// hasRow reports whether i is a valid index into s.rows.
func (s *sheet) hasRow(i int) bool { return i >= 0 && i < len(s.rows) }

// raw returns a row's value as written, with quotes and escapes.
func (s *sheet) raw(r row) string { return string(s.text[r.val:r.valEnd]) }

// add appends a row, in the last block.
func (s *sheet) add(r row) {
	if len(s.rows) == cap(s.rows) { // grow once, since append would copy the rows of a long text many times
		s.rows = slices.Grow(s.rows, bytes.Count(s.text[r.start:], []byte("\n"))+1)
	}
	r.block = len(s.blocks) - 1
	s.rows = append(s.rows, r)
}

// open starts a new section, and adds its header row.
func (s *sheet) open(name string, start, end int) {
	s.blocks = append(s.blocks, block{name: name, head: len(s.rows)})
	s.add(row{start: start, end: end, kind: headRow})
}

// A target identifies the section and key to edit in a line-based format.
type target struct {
	block, key string
	which      *Step // selects among sections of the same name; nil for any
	fresh      bool  // always create a new section
	naked      bool  // write the key without a value
	peels      bool  // the text is parsed for an undo, so tolerate syntax errors
	last       bool  // if the key is repeated, its last line takes effect, even in a format where the first normally does
	anySection bool  // the key counts in every section, as in php.ini
	synonyms   bool  // the key's other names count too, as in smb.conf
	isSSH      bool  // the keyword is one of ssh or sshd
	// dialect is the declared or recorded dialect, or nil to detect it.
	dialect *dialect
}

// in returns t with another section, unless that is "".
func (t target) in(block string) target {
	t.block = cmp.Or(block, t.block)
	return t
}

// A lineFormat implements Format for a line-based syntax, which its fields define. An edit replaces a value, adds a
// row, or removes rows.
type lineFormat struct {
	// aim validates w's key, and converts it to a target.
	aim func(w Wish) (target, error)
	// parse splits a text into rows.
	parse func(text []byte, o parseOptions) (*sheet, error)
	// sameBlock and sameKey report whether two section names, or two keys, are equivalent.
	sameBlock, sameKey func(s *sheet, a, b string) bool
	// first is true if the first occurrence of a key wins, rather than the last.
	first bool
	// spell encodes a value. old is the raw value that it replaces, or "".
	spell func(s *sheet, value any, old string) (string, error)
	// fits returns an error if the format cannot represent w's value.
	fits func(w Wish) error
	// reads reports whether raw decodes to value.
	reads func(s *sheet, raw string, value any) bool
	// isComplete reports whether raw would be parsed as one complete value. It is nil if reads already checks that.
	isComplete func(s *sheet, raw string) bool
	// pair formats a new key-value line without its line ending, in the style of the given row.
	pair func(s *sheet, near *row, t target, raw string) string
	// ahead returns the row that a new key in the section must precede, or -1.
	ahead func(s *sheet, block int) int
	// bare reports whether a key may have no value. A nil function means false.
	bare func(s *sheet) bool
	// closing, if not nil, returns the row that a new section must precede, like ssh's "Host *", or -1. i is the
	// proposed row for the section. hadPosition is true if the section was there before it was removed.
	closing func(s *sheet, t target, i int, hadPosition bool) int
	// loose, if not nil, strips the parts of a section's name that unrelated edits can change, like list indexes.
	loose func(name string) string
	// voids reports whether a value resets the earlier values of its key, like an empty assignment in systemd.
	voids func(s *sheet, raw string) bool
	// head formats the header of a new section.
	head func(s *sheet, name string) string
	// gap reports whether a blank line precedes a new section.
	gap func(s *sheet) bool
	// lone, if not empty, explains why the format does not support list members.
	lone string
}

// Put implements Format.
func (d *lineFormat) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	t, err := d.aim(w)
	if err != nil {
		return nil, nil, err
	}
	if d.refusesMember(w) {
		return nil, nil, &PlaceError{Why: d.lone}
	}
	s, err := d.read(text, t)
	if err != nil {
		return nil, nil, err
	}
	if d.holds(s, t, w) {
		return text, nil, nil
	}
	if err := oneEncoding(text, w.Value); err != nil {
		return nil, nil, err
	}
	if d.lacks(s, t, w) {
		return d.putBlock(text, t, w)
	}
	return d.put(s, t, w)
}

// put edits a parsed text that does not satisfy w yet, and verifies the result.
func (d *lineFormat) put(s *sheet, t target, w Wish) ([]byte, json.RawMessage, error) {
	if err := d.checkUnambiguous(s, t); err != nil {
		return nil, nil, err
	}
	m, out, err := d.change(s, t, w)
	if err != nil {
		return nil, nil, err
	}
	if err := d.audit(s, out, t, m, func(after *sheet) bool { return d.holds(after, t, w) }); err != nil {
		return nil, nil, err
	}
	return out, encode(m), nil
}

// Holds implements Format.
func (d *lineFormat) Holds(text []byte, w Wish) bool {
	t, err := d.aim(w)
	if err != nil || d.refusesMember(w) {
		return false
	}
	s, err := d.read(text, t)
	return err == nil && d.holds(s, t, w)
}

// refusesMember reports whether w is about a list member, although the format has no lists.
func (d *lineFormat) refusesMember(w Wish) bool { return w.Member && d.lone != "" }

// parseOptions are the fields of a target on which the rows of a text depend.
type parseOptions struct {
	format  *lineFormat
	dialect *dialect
	block   string // helps to detect the dialect of a short text
	peels   bool
}

var sheets = memo[*sheet]{limit: minTexts}

// read parses a text for an edit of t. The sheet's rows and blocks are cached, and must not be modified.
func (d *lineFormat) read(text []byte, t target) (*sheet, error) {
	o := parseOptions{format: d, block: t.block, peels: t.peels}
	if t.dialect != nil {
		o.dialect, o.block = new(*t.dialect), ""
	}
	cached, err := sheets.with(o, text, o.parse)
	if err != nil {
		return nil, err
	}
	s := *cached
	s.text, s.aim = text, t
	return &s, nil
}

// parse splits a text into rows, after rejecting NUL bytes and bare carriage returns as line endings.
func (o parseOptions) parse(text []byte) (*sheet, error) {
	if i := bytes.IndexByte(text, 0); i >= 0 {
		return nil, at(text, i, "it holds a NUL byte: UTF-16 text or no text at all")
	}
	if err := checkEndings(text); err != nil {
		return nil, err
	}
	return o.format.parse(text, o)
}

// matches returns the indexes of the rows that set the target key, in order.
func (d *lineFormat) matches(s *sheet, t target) []int {
	var found []int
	block, isChosen := -1, false
	for i := range s.rows {
		r := &s.rows[i]
		if r.kind != pairRow || !d.sameKey(s, r.key, t.key) {
			continue
		}
		if r.block != block {
			block, isChosen = r.block, d.chosen(s, r.block, t)
		}
		if isChosen {
			found = append(found, i)
		}
	}
	return found
}

// checkUnambiguous returns an error if a row of the target key is too ambiguous to edit.
func (d *lineFormat) checkUnambiguous(s *sheet, t target) error {
	for _, i := range d.matches(s, t) {
		if r := s.rows[i]; r.doubt != "" {
			return at(s.text, r.keyStart, "%s", r.doubt)
		}
	}
	return nil
}

// holds reports whether the parsed text satisfies w.
func (d *lineFormat) holds(s *sheet, t target, w Wish) bool {
	found := d.matches(s, t)
	switch {
	case w.Absent:
		return len(d.unwanted(s, w, found)) == 0
	case d.checkUnambiguous(s, t) != nil, len(found) == 0:
		return false
	case w.Member:
		return d.member(s, found, w.Value) >= 0
	case len(d.addedTo(s, t, w, found)) > 0:
		return false
	}
	win := s.rows[found[d.winner(t, found)]]
	if d.wantsBare(s, w) {
		return win.bare
	}
	return !win.bare && d.reads(s, s.raw(win), w.Value)
}

// unwanted takes the rows that set a key, and returns those that w removes: all, or those that have its member.
func (d *lineFormat) unwanted(s *sheet, w Wish, found []int) []int {
	if !w.Member {
		return found
	}
	return slices.DeleteFunc(slices.Clone(found), func(i int) bool { return s.rows[i].bare || !d.reads(s, s.raw(s.rows[i]), w.Value) })
}

// winner takes the rows that set the same key, and returns the position in that slice of the row that takes effect.
func (d *lineFormat) winner(t target, found []int) int {
	if d.first && !t.last {
		return 0
	}
	return len(found) - 1
}

// member returns the last of the given rows that has the value, or -1. It ignores rows above an assignment that resets
// the key, like systemd's "ExecStart=".
func (d *lineFormat) member(s *sheet, found []int, value any) int {
	for k := len(found) - 1; k >= 0; k-- {
		r := s.rows[found[k]]
		if !r.bare && d.reads(s, s.raw(r), value) {
			return found[k]
		}
		if !r.bare && d.voids != nil && d.voids(s, s.raw(r)) {
			return -1
		}
	}
	return -1
}

// near returns the row whose style a new row copies: the section's last key before row i, or else any key of the
// section, or else the text's last key.
func (s *sheet) near(block, i int) *row {
	var in, any *row
	for k := range s.rows {
		r := &s.rows[k]
		isOrdinaryPair := r.kind == pairRow && !r.bare && r.doubt == ""
		if k == i || !isOrdinaryPair || s.behindHead(*r) {
			continue
		}
		any = r
		precedes := i < 0 || k < i
		if r.block == block && (in == nil || precedes) {
			in = r
		}
	}
	return cmp.Or(in, any)
}

// context returns a hash of row i, by which an undo recognizes the neighbours of an edit. It returns "-" if i is out of
// range.
func (s *sheet) context(i int) string {
	if i < 0 || i >= len(s.rows) {
		return "-"
	}
	if s.contexts == nil {
		s.contexts = make([]string, len(s.rows))
	}
	if s.contexts[i] == "" {
		r := s.rows[i]
		s.contexts[i] = shortHash(bytes.TrimSpace(s.text[r.start:r.end]))
	}
	return s.contexts[i]
}

// sum returns the SHA-256 of b in hex.
func sum(b []byte) string {
	h := sha256.Sum256(b)
	return hex.EncodeToString(h[:])
}

func shortHash(b []byte) string { return sum(b)[:16] }
