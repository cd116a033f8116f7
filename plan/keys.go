package plan

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A KeyRow is one row in the list of managed keys.
type KeyRow struct {
	Key      string `json:"key"`
	Lineage  string `json:"lineage"`
	Leaf     string `json:"leaf"`
	Revision int    `json:"revision"`
	Changed  bool   `json:"changed"`
	// Leaves lists every leaf that applied the key, starting with Leaf. It is a pointer to keep KeyRow comparable.
	Leaves *[]string `json:"leaves,omitempty"`
}

func newKeyRow(a state.Applied) KeyRow {
	return KeyRow{string(a.Key), a.Lineage, a.Leaf, a.Revision, a.Changed, new(a.Leaves())}
}

func (r KeyRow) joinLeaves() string {
	if r.Leaves == nil {
		return r.Leaf
	}
	return strings.Join(*r.Leaves, ", ")
}

// Keys lists a lineage's managed keys in the order of application. An empty lineage selects all lineages.
func Keys(snap *state.Snapshot, lineage string) []KeyRow {
	rows := []KeyRow{}
	for _, a := range snap.Applied {
		if lineage == "" || a.Lineage == lineage {
			rows = append(rows, newKeyRow(a))
		}
	}
	return rows
}

// KeyTable shows a list of keys.
func KeyTable(out *Printer, rows []KeyRow) error {
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, []string{Printable(r.Key), Printable(fmt.Sprintf("%s@%d", r.Lineage, r.Revision)), Printable(r.joinLeaves())})
	}
	return out.Table([]string{"KEY", "SINCE", "LEAF"}, cells, "golem manages nothing here.")
}

// A KeyDoc holds the journal's details about one managed key.
type KeyDoc struct {
	KeyRow
	Kind     string          `json:"kind"`
	Resource string          `json:"resource"`
	Attrs    map[string]any  `json:"attrs"`
	Secret   []string        `json:"secret"`
	Found    json.RawMessage `json:"found"`
	Layers   []string        `json:"layers"`
	// Changes lists the side effects of external programs, like a package's install scripts.
	Changes []string `json:"changes,omitempty"`
	// SharedWith names the other scrolls that declare the key.
	SharedWith []string `json:"shared_with,omitempty"`

	original string // describes the state before golem's first change; "" if not recorded
}

// ShowKey returns the journal's details about a managed key, with sensitive values redacted.
func ShowKey(snap *state.Snapshot, key scrolls.Key) (*KeyDoc, error) {
	a, ok := snap.InForce(key)
	if !ok {
		return nil, fmt.Errorf("show %s: golem does not manage it", key)
	}
	return newKeyDoc(snap, a, secretsIn(snap)), nil
}

// newKeyDoc builds the KeyDoc of an applied glyph. secrets must cover all glyphs, because the resource's path may
// contain the sensitive target of another glyph's symlink.
func newKeyDoc(snap *state.Snapshot, applied state.Applied, secrets *scrolls.Secrets) *KeyDoc {
	resource := applied.Resource
	if !strings.Contains(string(applied.Key), resource) {
		resource = secrets.Redact(resource)
	}
	d := &KeyDoc{
		KeyRow: newKeyRow(applied),
		Kind:   applied.Glyph.Kind, Resource: validUTF8(resource), Attrs: redactedAttrs(applied.Glyph, secrets), Secret: append([]string{}, applied.Glyph.Secret...),
		Layers: []string{},
	}
	for _, holder := range snap.Holders(applied) {
		if holder.Lineage != applied.Lineage {
			d.SharedWith = append(d.SharedWith, holder.Lineage)
		}
	}
	if rec := snap.Records[host.RecordKey(applied.Sort, applied.Resource)]; rec != nil {
		d.Found, d.original = redactJSON(secrets, foundShown(rec)), secrets.Redact(foundText(rec))
		for _, change := range sideEffectsOf(rec, snap.Ledger) {
			d.Changes = append(d.Changes, secrets.Redact(change))
		}
		for _, layer := range rec.Layers {
			d.Layers = append(d.Layers, string(layer.Key))
		}
	}
	return d
}

func redactedAttrs(g *scrolls.Glyph, secrets *scrolls.Secrets) map[string]any {
	attrs := port.Fields(redactValue(secrets, map[string]any(g.Attrs)))
	for _, name := range port.HiddenAttrs(g) {
		entries, isMap := attrs[name].(map[string]any)
		hidesAll := g.Attrs["sensitive"] == true || g.SecretEntries[name] == nil
		if isMap && !hidesAll {
			for _, entry := range g.SecretEntries[name] {
				entries[entry] = secretPlaceholder
			}
		} else if _, ok := attrs[name]; ok {
			attrs[name] = secretPlaceholder
		}
	}
	return attrs
}

// Text prints the key's details.
func (d *KeyDoc) Text(out *Printer) error {
	b := &strings.Builder{}
	where := "leaf " + d.Leaf
	if d.joinLeaves() != d.Leaf {
		where = "leaves " + d.joinLeaves()
	}
	if len(d.SharedWith) > 0 {
		where += "; shared with " + phrases.AndList(d.SharedWith)
	}
	fmt.Fprintf(b, "%s\n", out.width.LabeledText(Printable(d.Key), fmt.Sprintf("%s@%d, %s", Printable(d.Lineage), d.Revision, Printable(where)), 0))
	for _, name := range slices.Sorted(maps.Keys(d.Attrs)) {
		value, err := json.Marshal(d.Attrs[name])
		if err != nil || !utf8.Valid(value) {
			value = []byte("?")
		}
		fmt.Fprintf(b, "  %s = %s\n", name, out.width.Clip(Printable(string(value)), len(name)+5))
	}
	if d.original != "" {
		fmt.Fprintf(b, "original: %s\n", out.width.HangingIndent(Printable(d.original), 10, 2))
	}
	if len(d.Changes) > 0 {
		b.WriteString("changed with it:\n")
	}
	for _, change := range d.Changes {
		fmt.Fprintf(b, "  %s\n", out.width.HangingIndent(Printable(change), 2, 4))
	}
	if len(d.Layers) > 1 {
		fmt.Fprintf(b, "managed here, oldest first: %s\n", out.width.HangingIndent(Printable(strings.Join(d.Layers, ", ")), 28, 2))
	}
	return out.Printf("%s", b.String())
}

const secretPlaceholder = "(secret)"
