package formats

import (
	"bytes"
	"errors"

	"github.com/pelletier/go-toml/v2/unstable"
)

// The TOML library compares each key with all earlier ones, which takes quadratic time. So golem builds the tables of a
// large text itself. The library still parses the text, and decodes its values.

// largeTOML is the size in bytes from which a text counts as large.
const largeTOML = 32 << 10

// A tomlOrigin says which statement made a key. It decides which later statements may add to the key.
type tomlOrigin int

const (
	byValue      tomlOrigin = iota // key = value; nothing may add to it
	byDottedKey                    // the a of a.b = value
	byLongHeader                   // the a of [a.b]
	byHeader                       // [a]
	byListHeader                   // [[a]]
)

// A tomlNode is a table, a list or a scalar.
type tomlNode struct {
	origin tomlOrigin
	keys   map[string]any // of a table; each value is a *tomlNode, until plain replaces it
	items  []*tomlNode    // of a list
	scalar any
}

func newTOMLTable(origin tomlOrigin) *tomlNode {
	return &tomlNode{origin: origin, keys: map[string]any{}}
}

// child returns a table's key with the given name, or nil.
func (n *tomlNode) child(name []byte) *tomlNode {
	child, _ := n.keys[string(name)].(*tomlNode)
	return child
}

// A tomlBuilder builds the tree of one text.
type tomlBuilder struct {
	parser      unstable.Parser
	root, table *tomlNode // table is that of the last header
	// pending has the scalars other than strings, which decodeScalars hands to the library together.
	pending []pendingScalar
}

type pendingScalar struct {
	node *tomlNode
	raw  unstable.Range
}

// decodeLargeTOML decodes a document to the same values as decodeTOML, in a time that is linear in the number of tables.
func decodeLargeTOML(text []byte) (map[string]any, error) {
	b := &tomlBuilder{root: newTOMLTable(byHeader)}
	b.table = b.root
	for b.parser.Reset(text); b.parser.NextExpression(); {
		if err := b.addStatement(b.parser.Expression()); err != nil {
			return nil, err
		}
	}
	if bad, ok := errors.AsType[*unstable.ParserError](b.parser.Error()); ok {
		return nil, b.errorAt(b.parser.Range(bad.Highlight), bad.Message)
	} else if err := b.parser.Error(); err != nil {
		return nil, &PlaceError{Why: err.Error()}
	}
	if err := b.decodeScalars(); err != nil {
		return nil, err
	}
	doc, _ := b.root.plain().(map[string]any)
	return doc, nil
}

func (b *tomlBuilder) errorAt(place unstable.Range, why string) error {
	start := b.parser.Shape(place).Start
	return tomlError(b.parser.Data(), start.Line, start.Column, why)
}

func (b *tomlBuilder) definedError(key *unstable.Node) error {
	return b.errorAt(key.Raw, "key "+string(key.Data)+" is already defined")
}

func (b *tomlBuilder) addStatement(statement *unstable.Node) error {
	if statement.Kind == unstable.KeyValue {
		return b.addPair(b.table, statement)
	}
	parent, key, err := b.parentOf(b.root, statement, byLongHeader)
	if err != nil {
		return err
	}
	name, isList := string(key.Data), statement.Kind == unstable.ArrayTable
	found := parent.child(key.Data)
	b.table = newTOMLTable(byHeader)
	switch {
	case isList && found == nil:
		parent.keys[name] = &tomlNode{origin: byListHeader, items: []*tomlNode{b.table}}
	case isList && found.origin == byListHeader:
		found.items = append(found.items, b.table)
	case found == nil:
		parent.keys[name] = b.table
	case !isList && found.origin == byLongHeader:
		found.origin, b.table = byHeader, found
	default:
		return b.definedError(key)
	}
	return nil
}

// parentOf follows a statement's key from table to its last name. It makes missing tables, with the given origin.
func (b *tomlBuilder) parentOf(table *tomlNode, statement *unstable.Node, origin tomlOrigin) (*tomlNode, *unstable.Node, error) {
	names := statement.Key()
	for depth := 0; names.Next() && !names.IsLast(); depth++ {
		key := names.Node()
		next := table.child(key.Data)
		switch {
		case depth > maxDepth:
			return nil, nil, b.errorAt(key.Raw, "the key has too many parts")
		case next == nil:
			next = newTOMLTable(origin)
			table.keys[string(key.Data)] = next
		case next.origin == byValue, origin == byDottedKey && next.origin != byDottedKey:
			return nil, nil, b.definedError(key)
		case next.origin == byListHeader:
			next = next.items[len(next.items)-1]
		}
		table = next
	}
	return table, names.Node(), nil
}

func (b *tomlBuilder) addPair(table *tomlNode, pair *unstable.Node) error {
	parent, key, err := b.parentOf(table, pair, byDottedKey)
	if err != nil {
		return err
	}
	if parent.child(key.Data) != nil {
		return b.definedError(key)
	}
	parent.keys[string(key.Data)], err = b.nodeOf(pair.Value())
	return err
}

func (b *tomlBuilder) nodeOf(value *unstable.Node) (*tomlNode, error) {
	n := &tomlNode{origin: byValue}
	switch members := value.Children(); value.Kind {
	case unstable.InlineTable:
		for n = newTOMLTable(byValue); members.Next(); {
			if err := b.addPair(n, members.Node()); err != nil {
				return nil, err
			}
		}
	case unstable.Array:
		for n.items = []*tomlNode{}; members.Next(); {
			item, err := b.nodeOf(members.Node())
			if err != nil {
				return nil, err
			}
			n.items = append(n.items, item)
		}
	case unstable.String:
		n.scalar = string(value.Data)
	default:
		b.pending = append(b.pending, pendingScalar{n, b.parser.Range(value.Data)})
	}
	return n, nil
}

// decodeScalars decodes the pending scalars as one list, with a line for each.
func (b *tomlBuilder) decodeScalars() error {
	list := bytes.NewBufferString("v = [")
	for _, p := range b.pending {
		list.Write(b.parser.Raw(p.raw))
		list.WriteString(",\n")
	}
	list.WriteString("]")
	doc, err := decodeTOML(list.Bytes())
	if bad, ok := errors.AsType[*PlaceError](err); ok && 0 < bad.Line && bad.Line <= len(b.pending) {
		return b.errorAt(b.pending[bad.Line-1].raw, bad.Why)
	}
	values, _ := doc["v"].([]any)
	for i, value := range values {
		b.pending[i].node.scalar = value
	}
	return err
}

// plain returns a node's decoded value. It reuses the maps of the tables, so it can be called only once.
func (n *tomlNode) plain() any {
	switch {
	case n.keys != nil:
		for name, child := range n.keys {
			n.keys[name] = child.(*tomlNode).plain()
		}
		return n.keys
	case n.items != nil:
		list := make([]any, len(n.items))
		for i, item := range n.items {
			list[i] = item.plain()
		}
		return list
	}
	return n.scalar
}
