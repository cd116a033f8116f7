// Package scrolls is golem's language: it turns HCL into a scroll, a tree of plain values that says how a host
// should be. It knows no host and no kind by name. Options bring the kinds and the facts of the host.
//
// Load is the way in, and guarded (limits.go) stops it if a scroll asks for too much. A load passes through these
// files:
//
//   - source.go reads the files, and package internal/syntax parses them.
//   - variables.go and variable_values.go give variables their values, validation.go checks them.
//   - names.go evaluates locals and modules, each after those it refers to. module.go includes a module.
//   - tree.go walks the scrolls and their leaves. policies.go, needs.go, claims.go, preconditions.go and renamed.go read
//     what a scroll says about itself.
//   - glyph.go and attribute.go evaluate a glyph, repeat.go its for_each and when, meta.go its other common
//     arguments. adopts.go marks what adopt blocks name.
//
// Package internal/funcs has the pure functions, and filefuncs.go those that read files. diagnostics.go shows
// mistakes, and the secret files keep sensitive values out of them. The other files make keys and content ids (key.go,
// cid.go), store glyphs in the journal (stored.go) and write HCL (write.go, format.go).
//
// What always holds:
//
//   - The same files, variables and facts give the same scroll.
//   - All mistakes are told at once, each with its place.
//   - What cannot be read is never taken for an empty scroll.
//
// The tests are in this package; the scripts named language_* and bad_* in golem/e2e compare the messages.
package scrolls

import (
	"github.com/hashicorp/hcl/v2"
)

// A Key says which resource a glyph is about: kind:identity, percent-encoded so
// that no two things share a key (design: "Keys name what is on the host").
type Key string

// A ContentID says which version of a resource is wanted: a hash over the canonical
// encoding of the glyph alone, in lower-case hex.
type ContentID string

// A Place is where something is written: file, line and column.
type Place = hcl.Range

// Attrs are a glyph's attributes as plain values: nil, bool, string, json.Number,
// []any and map[string]any, and nothing else. Only what was written is in it, and the
// identity, whether it came from the label or from an attribute.
type Attrs map[string]any

// A Glyph is one thing the scroll wants to be true of the host.
type Glyph struct {
	Kind  string `json:"Kind"`
	Key   Key    `json:"Key"`
	Attrs Attrs  `json:"Attrs"`
	// Secret names the attributes whose values must not be shown, sorted.
	Secret []string `json:"Secret"`
	// SecretParts are the sensitive values within those attributes, sorted: the password in a URL or in a file's content.
	// They include the generated secrets that the attributes were computed from.
	// The journal keeps them for runs without a scroll. They are no part of the content id.
	SecretParts []string `json:"SecretParts,omitempty"`
	// SecretEntries has, for a map in Secret, the names of its sensitive entries, sorted. Its other entries are public. A map that
	// is not listed is sensitive as a whole.
	SecretEntries map[string][]string `json:"SecretEntries,omitempty"`
	// Masked has, for a text in Secret, the same text with a token for each sensitive part (see MaskedDiff). A text that is not
	// listed is sensitive as a whole.
	Masked map[string]string `json:"Masked,omitempty"`
	// Withheld names the attributes that have a value from a protected file, and no sensitive one. They are in Secret, too,
	// unless they are part of the key.
	Withheld []string `json:"Withheld,omitempty"`
	// Version is the version of the kind's attribute encoding (Kind.Version).
	Version int `json:"Version"`

	// Protect makes a plan fail that would remove it, or destroy it on the way to another
	// version; it stands in the journal until a scroll declares the glyph without it.
	Protect bool `json:"Protect"`
	// Adopt says that the thing is there, made by somebody else, and that golem takes it over.
	Adopt bool `json:"Adopt"`
	// OnUndeclare is what becomes of it when it is undeclared: "" to give back what was
	// there, "leave" to leave it as it is.
	OnUndeclare string `json:"OnUndeclare"`

	// Shares are the parts of a glyph in force that is the sum of what several leaves declare; nil for any other glyph.
	Shares []Share `json:"Shares,omitempty"`

	open []string // the arguments that need data which could not be read

	// What follows is not stored. Nothing from Protect on is part of the content id.

	// MovedFrom is the key whose record this glyph takes over; "" for none.
	MovedFrom Key `json:"MovedFrom"`
	// FormerKeys are the keys that it may have had under another path of its module, the likeliest first. The plan makes one of
	// them MovedFrom.
	FormerKeys []Key  `json:"FormerKeys,omitempty"`
	Label      string `json:"Label"`
	Each       string `json:"Each"` // the key of for_each that it is made for
	Leaf       string `json:"Leaf"`
	// Files holds, for each attribute that names a local file (Attr.File), the absolute path its bytes are read
	// from. A glyph from the journal has none: its bytes are a blob there, by the hash in Attrs.
	Files map[string]string `json:"Files"`
	At    Place             `json:"At"` // the block's header
	// AdoptAt is where an adopt block names the key; nil for none.
	AdoptAt *Place `json:"AdoptAt"`
	places  []written
}

// A FileRef is what Attrs holds for an attribute that names a local file, as a
// map[string]any with the keys "path" (as written), "sha256" (hex) and "size".
type FileRef struct {
	Path   string
	SHA256 string
	Size   int64
}

// A Leaf is a scroll that holds glyphs: the failure boundary.
type Leaf struct {
	// Path is the leaf's name: its path below the root, joined with "/"; the only
	// leaf of a flat scroll has the lineage's name.
	Path   string `json:"Path"`
	Policy Policy `json:"Policy"`
	// Needs are the paths of leaves above it. If one of them fails, this one is left as it is.
	Needs  []string `json:"Needs"`
	Glyphs []*Glyph `json:"Glyphs"` // in source order
	// Lacks says which data could not be read, so that the leaf cannot be planned now; "" for none. Held are the keys that it
	// declares all the same. Unsure says that there may be more.
	Lacks  string `json:"Lacks"`
	Held   []Key  `json:"Held"`
	Unsure bool   `json:"Unsure"`
	// Checks must hold when the leaf's glyphs and triggers are done; each is a glyph of a kind of check.
	Checks []*Glyph `json:"Checks"`
	At     Place    `json:"At"`
}

// A Scroll is what was loaded: every leaf in source order, each with its policy.
type Scroll struct {
	Name string `json:"Name"` // the lineage
	// Defaulted is true when no name was written and none was given.
	Defaulted bool   `json:"Defaulted"`
	Dir       string `json:"Dir"`    // absolute; the directory it was read from
	Source    string `json:"Source"` // the path as the user gave it, made absolute
	// Digest is a hash over every source file, every file read by a function and every variable's value.
	Digest string  `json:"Digest"`
	Leaves []*Leaf `json:"Leaves"`
	// Entry is the name of the inventory's host that the scroll was loaded for; "" for none. In that case, the caller may set
	// LostEntry to the Entry of the last apply, and the plan warns.
	Entry     string `json:"Entry,omitempty"`
	LostEntry string `json:"LostEntry,omitempty"`
	// Data are the values that it reads from the host, in the order in which they were read.
	Data []*Datum `json:"Data"`
	// Open counts glyphs that cannot be known without a look at the host. They are in no leaf.
	Open int `json:"Open"`
	// Skipped are the blocks that may declare more keys on another host, or with other variables.
	Skipped []Skipped `json:"Skipped,omitempty"`
	// BlankFiles are the files of variables that have nothing in them.
	BlankFiles []string `json:"BlankFiles,omitempty"`
	// Written says that a glyph or a module is written in it, so that it is not empty in so
	// many words even where for_each and when leave nothing.
	Written bool `json:"Written"`
	// Policies holds the effective policy of each scroll of the tree by its path
	// ("" for the root), so that a leaf that is gone finds its nearest ancestor's.
	Policies map[string]Policy `json:"Policies"`
	// Files are the sources, by name, for the snippets of later diagnostics.
	Files map[string]*hcl.File `json:"Files"`

	types map[string]bool // of all blocks in them
}

// Glyphs returns every glyph of the scroll in source order.
func (s *Scroll) Glyphs() []*Glyph {
	var all []*Glyph
	for _, leaf := range s.Leaves {
		all = append(all, leaf.Glyphs...)
	}
	return all
}
