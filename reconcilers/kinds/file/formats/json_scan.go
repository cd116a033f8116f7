package formats

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
)

// maxDepth limits the nesting depth of JSON values.
const maxDepth = 10000

// A jsonMember holds the offsets of one member of an object or list.
type jsonMember struct {
	name    int // the start of the name; in a list, of the value
	nameEnd int
	value   int
	end     int // past the value
	comma   int // the following comma; -1 for none
}

// A jsonLevel is one of the nested objects and lists that enclose a key.
type jsonLevel struct {
	open, close int // offsets of its brackets
	list        bool
	count       int
	first       *jsonMember
	last        jsonMember // valid if count > 0
	// hit is the member that the key selects, and prev and next are its neighbours.
	prev, hit, next *jsonMember
	// "onward" is the first member at or after the offset jsonScan.spot. "upon" is the member that precedes it.
	upon, onward *jsonMember
	spot         *int
	// These fields record whether the last nested list, and the last nested object, are written on one line or on several.
	lists, objects layout
}

// A layout records whether a container is written on one line or on several.
type layout int

const (
	unseen layout = iota
	oneLine
	manyLines
)

// A jsonPath lists the existing objects and lists that enclose a key, outermost first.
type jsonPath struct {
	blank  bool // there is nothing but space and comments
	levels []*jsonLevel
}

// member returns the member at the given depth of the key, or nil if it does not exist. For the key a.b.c, depth 2 is a.b.
func (p *jsonPath) member(steps int) *jsonMember {
	if len(p.levels) < steps {
		return nil
	}
	return p.levels[steps-1].hit
}

// errThrough means that a key descends into a value of the wrong type, like a scalar.
var errThrough = errors.New("the key leads through it")

// A throughError is errThrough with a position.
type throughError struct{ *PlaceError }

func (e *throughError) Is(target error) bool { return target == errThrough }
func (e *throughError) Unwrap() error        { return e.PlaceError }

// through returns the error for a key that descends into a value of the wrong type.
func through(text []byte, offset int, why string) error {
	return &throughError{placeOf(text, offset, why)}
}

// A jsonPick is a predicate that selects a list element. It gets the element's text, and the preceding element or nil.
// If it accepts several elements, the last wins.
type jsonPick func(value []byte, before *jsonMember) bool

// A jsonScan validates a text in one pass, and records the containers along one key. It accepts JSON, and the comments
// and trailing commas of JSONC.
type jsonScan struct {
	text  []byte
	at    int
	depth int
	steps []Step
	// pick, if set, selects a member of the list at the key.
	pick jsonPick
	// raw, if set, is looked up instead of the key's last component. It is a name as the file spells it, with escapes.
	raw  *jsonName
	seen int // the number of members so far that match raw
	path jsonPath
	// spot, if set, is an offset in the text. The scan stores the members around it in jsonLevel.upon and jsonLevel.onward.
	spot *int
	// inLine is true if the last comment was a // comment.
	inLine bool
}

// scanJSON parses text, and returns the nested objects and lists that lead to the given key.
func scanJSON(text []byte, steps []Step, pick jsonPick) (*jsonPath, error) {
	return (&jsonScan{text: text, steps: steps, pick: pick}).run()
}

// run reads the whole text.
func (s *jsonScan) run() (*jsonPath, error) {
	text := s.text
	if isWide(text) {
		return nil, &PlaceError{Why: "it is UTF-16 or UTF-32 text; only UTF-8 can be edited"}
	}
	s.at = textStart(text)
	if err := s.space(); err != nil {
		return nil, err
	}
	if s.at == len(text) {
		s.path.blank = true
		return &s.path, nil
	}
	if err := s.scan(0); err != nil {
		return nil, err
	}
	if err := s.space(); err != nil {
		return nil, err
	}
	if s.at < len(text) {
		return nil, at(text, s.at, "something follows the end of the document")
	}
	return &s.path, nil
}

// scan reads one value. The argument is the number of components of the wanted key that lead to this value, or -1 if
// the key does not lead here.
func (s *jsonScan) scan(way int) error {
	if s.at >= len(s.text) {
		return at(s.text, s.at, "the text ends where a value is to come")
	}
	switch c := s.text[s.at]; {
	case c == '{' || c == '[':
		return s.container(way)
	case way >= 0 && (way < len(s.steps) || s.pick != nil):
		why := "the key leads through it, and it is neither an object nor a list"
		if way == len(s.steps) {
			why = "it is not a list, and so has no members"
		}
		return through(s.text, s.at, why)
	case c == '"':
		return s.str()
	case c == '-' || (c >= '0' && c <= '9'):
		return s.number()
	}
	for _, word := range [...]string{"true", "false", "null"} {
		if bytes.HasPrefix(s.text[s.at:], []byte(word)) {
			s.at += len(word)
			return nil
		}
	}
	return at(s.text, s.at, "a value is to come here")
}

// container reads an object or a list.
func (s *jsonScan) container(way int) error {
	if s.depth++; s.depth > maxDepth {
		return at(s.text, s.at, "values lie deeper in each other than golem reads")
	}
	open := s.at
	end, list := byte('}'), s.text[open] == '['
	if list {
		end = ']'
	}
	level, err := s.enter(way, list)
	if err != nil {
		return err
	}
	s.at++
	comma := open
	for i := 0; ; i++ {
		if err := s.space(); err != nil {
			return err
		}
		switch {
		case s.at >= len(s.text):
			return at(s.text, open, "this bracket is not closed")
		case s.text[s.at] == end:
			if level != nil {
				level.close = s.at
			}
			s.at++
			s.depth--
			return nil
		case comma < 0:
			return at(s.text, s.at, "a comma or a closing bracket is to come here")
		}
		m := jsonMember{comma: -1}
		if err := s.member(level, list, way, i, &m); err != nil {
			return err
		}
		comma = m.comma
	}
}

// enter records an object or list that encloses the wanted key, and returns it. For any other, it returns nil.
func (s *jsonScan) enter(way int, list bool) (*jsonLevel, error) {
	enclosesKey := way >= 0 && way < len(s.steps)
	enclosesMember := way == len(s.steps) && s.pick != nil
	if !enclosesKey && !enclosesMember {
		return nil, nil
	}
	level := &jsonLevel{open: s.at, list: list, spot: s.spot}
	if way == len(s.steps) {
		if !list {
			return nil, through(s.text, s.at, "it is an object, not a list, and so has no members of its own")
		}
	} else if step := s.steps[way]; list {
		if _, ok := step.index(); !ok {
			return nil, through(s.text, s.at, "the key leads through it by the name "+strconv.Quote(step.Name)+", but it is a list; its members have numbers, from 0")
		}
	} else if step.Place {
		return nil, through(s.text, s.at, "the key leads through it by a number, but it is an object; write the name in quotes")
	}
	s.path.levels = append(s.path.levels, level)
	return level, nil
}

// index returns a key component as a list index. It also accepts a name that consists of digits.
func (s Step) index() (int, bool) {
	if s.Place {
		return s.Index, true
	}
	isDigits := s.Name != "" && strings.Trim(s.Name, "0123456789") == ""
	isPadded := len(s.Name) > 1 && s.Name[0] == '0'
	if !isDigits || isPadded || len(s.Name) > 9 {
		return 0, false
	}
	i, err := strconv.Atoi(s.Name)
	return i, err == nil
}

// member reads one member and its trailing comma.
func (s *jsonScan) member(level *jsonLevel, list bool, way, i int, m *jsonMember) error {
	m.name, m.nameEnd = s.at, s.at
	if !list {
		if err := s.memberName(m); err != nil {
			return err
		}
	}
	m.value = s.at
	next, hit := -1, false
	if level != nil && way < len(s.steps) && s.selects(level, way, i, m) {
		if level.hit != nil {
			return s.twice(level.hit, m)
		}
		next, hit = way+1, true
	}
	if err := s.scan(next); err != nil {
		return err
	}
	m.end = s.at
	if err := s.space(); err != nil {
		return err
	}
	if s.at < len(s.text) && s.text[s.at] == ',' {
		m.comma = s.at
		s.at++
	}
	if level != nil {
		if way == len(s.steps) {
			hit = s.pick(s.text[m.value:m.end], level.before())
		}
		level.add(s.text, *m, hit)
	}
	return nil
}

// memberName reads a name and its colon.
func (s *jsonScan) memberName(m *jsonMember) error {
	if s.text[s.at] != '"' {
		return at(s.text, s.at, "a name in double quotes is to come here")
	}
	if err := s.str(); err != nil {
		return err
	}
	m.nameEnd = s.at
	if err := s.space(); err != nil {
		return err
	}
	if s.at >= len(s.text) || s.text[s.at] != ':' {
		return at(s.text, s.at, "a colon is to come here")
	}
	s.at++
	return s.space()
}

// selects reports whether the key's next component selects the member m, which has index i.
func (s *jsonScan) selects(level *jsonLevel, way, i int, m *jsonMember) bool {
	step := s.steps[way]
	if level.list {
		place, _ := step.index()
		return place == i
	}
	if s.raw != nil && way == len(s.steps)-1 {
		if !bytes.Equal(s.text[m.name:m.nameEnd], s.raw.Raw) {
			return false
		}
		s.seen++
		return s.seen-1 == s.raw.Nth
	}
	raw := s.text[m.name+1 : m.nameEnd-1]
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw) == step.Name
	}
	name, err := unquoteJSON(s.text[m.name:m.nameEnd])
	return err == nil && name == step.Name
}

func (s *jsonScan) twice(first, second *jsonMember) error {
	a := placeOf(s.text, first.name, "")
	return at(s.text, second.name, "the name %s is there twice, in line %d, column %d too; golem cannot tell which of them counts",
		s.text[second.name:second.nameEnd], a.Line, a.Column)
}

// before is the last member that was read so far; nil for none.
func (l *jsonLevel) before() *jsonMember {
	if l.count == 0 {
		return nil
	}
	return new(l.last)
}

// add records the next member of the container.
func (l *jsonLevel) add(text []byte, m jsonMember, hit bool) {
	switch {
	case hit:
		l.prev, l.hit, l.next = l.before(), new(m), nil
	case l.hit != nil && l.next == nil:
		l.next = new(m)
	}
	if l.spot != nil && l.onward == nil && m.name >= *l.spot {
		l.upon, l.onward = l.before(), new(m)
	}
	if l.first == nil {
		l.first = new(m)
	}
	l.count++
	l.last = m
	if c := text[m.value]; c == '{' || c == '[' {
		look := oneLine
		if bytes.IndexByte(text[m.value:m.end], '\n') >= 0 {
			look = manyLines
		} else if m.end-m.value == 2 {
			return // an empty container reveals no layout
		}
		if c == '[' {
			l.lists = look
		} else {
			l.objects = look
		}
	}
}
