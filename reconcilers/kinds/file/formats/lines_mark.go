package formats

// A mark is the undo data of an edit in a line-based format.
type mark struct {
	// Sum is the hash of the text after the edit. If it still matches, the undo can use the recorded offsets.
	Sum string `json:"sum"`
	// Did is the operation on the key: set, add or cut.
	Did   string `json:"did"`
	Block string `json:"block,omitempty"`
	Key   string `json:"key"`
	// Dialect is the dialect in which the text was parsed.
	Dialect dialect `json:"flavor,omitempty"`
	Ops     []op    `json:"ops"`
}

// An op is one replacement of bytes, with hints for finding its position after the text has changed.
type op struct {
	Do   string `json:"do"`
	At   int    `json:"at"`
	Old  []byte `json:"old,omitempty"`
	New  []byte `json:"new,omitempty"`
	Raw  []byte `json:"raw,omitempty"`  // the raw value that golem wrote
	Bare bool   `json:"bare,omitempty"` // the key had no value before
	// Naked is true if the key has no value after the op.
	Naked bool   `json:"naked,omitempty"`
	Lead  string `json:"lead,omitempty"`  // a space that golem added before the value
	Head  bool   `json:"head,omitempty"`  // the op added or removed a section header
	Gap   bool   `json:"gap,omitempty"`   // the op added a blank line before the header
	Under bool   `json:"under,omitempty"` // the op added a blank line after the row
	Sep   string `json:"sep,omitempty"`   // the line ending that golem added to the preceding line
	Prev  string `json:"prev,omitempty"`  // the hash of the preceding row
	Row   int    `json:"row,omitempty"`   // the row's index
	// Above and Below are the hashes of the neighbouring rows, nearest first. If golem inserted a section above existing
	// comments or a blank line, Below lists those, so that the undo does not take them for the section's content.
	Above []string `json:"above,omitempty"`
	Below []string `json:"below,omitempty"`
	// AboveKeys and BelowKeys are the keys of the rows around a removal; "" for a row without a unique key. If golem
	// appended to a file whose last line had no line ending, AboveKeys has the key of that line.
	AboveKeys []string `json:"above_keys,omitempty"`
	BelowKeys []string `json:"below_keys,omitempty"`
	// These locate removed rows. Tail is the number of bytes that followed them. HeadSum is a hash of the text above
	// them, and TailSum of the text below.
	Tail    int    `json:"tail,omitempty"`
	TailSum string `json:"tail_sum,omitempty"`
	HeadSum string `json:"head_sum,omitempty"`
	// Any is true if the removed rows start with a header, and so can be restored after any section. Block is the
	// section into which they are restored, if that differs from mark.Block.
	Any   bool   `json:"any,omitempty"`
	Block string `json:"in_block,omitempty"`
	// Key is the added key, if it differs from mark.Key.
	Key string `json:"key,omitempty"`
	// For an edit inside a TOML list or inline table: In is the offset within the value, and Inner describes the edit.
	In    int      `json:"in,omitempty"`
	Inner *innerOp `json:"inner,omitempty"`
	// Indent is the indentation at the time of the edit, if the undo must adapt to a reindented file.
	Indent string `json:"indent,omitempty"`
}

// nearby is the number of neighbouring rows on each side that an op records.
const nearby = 3

const (
	doSet = "set"
	doAdd = "add"
	doCut = "cut"
)

// forth applies the op to text.
func (o op) forth(text []byte) []byte {
	return apply(text, splice{At: o.At, End: o.At + len(o.Old), With: o.New})
}

// forth applies all ops to text, in order.
func (m mark) forth(text []byte) []byte {
	for _, o := range m.Ops {
		text = o.forth(text)
	}
	return text
}

// seal applies the ops, and records the hashes and indentation that an undo needs.
func (m *mark) seal(text []byte) []byte {
	for k := range m.Ops {
		o := &m.Ops[k]
		after := o.forth(text)
		o.recordIndent(text, after)
		text = after
		if o.Do == doCut {
			o.Tail, o.TailSum, o.HeadSum = len(text)-o.At, shortHash(text[o.At:]), shortHash(text[:o.At])
		}
	}
	m.Sum = sum(text)
	return text
}

// back reverts the ops by their offsets. text must be unchanged since the edit.
func (m mark) back(text []byte) []byte {
	for k := len(m.Ops) - 1; k >= 0; k-- {
		o := m.Ops[k]
		text = apply(text, splice{At: o.At, End: o.At + len(o.New), With: o.Old})
	}
	return text
}
