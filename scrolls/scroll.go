// Package scrolls implements golem's configuration language. It evaluates HCL files to a Scroll: plain values that
// describe the desired state of a host. The caller supplies the kinds of glyphs and the host's facts in Options.
//
// Load is the entry point. Each of its phases is a type with its own state:
//
//  1. sourceFiles reads and parses the files (source_files.go).
//  2. variableReader assigns and validates the variables (variables.go).
//  3. moduleLoader evaluates locals, data blocks and modules in dependency order (module.go, resolver.go).
//  4. treeReader walks the scroll blocks in source order (tree.go), and has glyphReader evaluate each glyph (glyph.go).
//  5. keyChecker compares the glyphs of all leaves (key_checker.go).
//
// The phases share an evaluator for expressions (expression.go), a problemLog for errors and warnings (problem_log.go),
// and a budget of time and memory (limits.go).
//
// The result is a flat list of leaves. Of the modules, only their paths remain. The same files, variables and
// facts always give the same scroll. Errors are collected and returned together, each with its position: a value with
// an error is unknown, and the load goes on (unknown_values.go). Values that nothing reads get warnings (warnings.go), and
// so do comparisons that cannot hold (comparisons.go). A certain mistake is traced to the blocks that depend on it (mistakes.go).
//
// A sensitive value carries a cty mark through all expressions. A Glyph records which attributes had the mark (Secret),
// and the sensitive values within them (SecretParts). Secrets uses both to redact output. Diagnostics omit sensitive
// values, and their snippets hide sensitive literals (secret_snippet.go).
//
// The package also defines keys (key.go), content ids (cid.go), the journal's encoding of a glyph (stored.go), and
// inventories (inventory.go, ansible.go). The scripts language_* and bad_* in golem/e2e test its error messages.
package scrolls

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// A Key identifies the resource that a glyph manages. It has the form kind:identity, percent-encoded so that different
// resources have different keys.
type Key string

// A ContentID identifies a version of a glyph. It is the hash of the glyph's canonical encoding, in lower-case hex.
type ContentID string

// A Place is a range in a source file.
type Place = hcl.Range

// Attrs are a glyph's attributes. Values are only nil, bool, string, json.Number, []any and map[string]any. Attrs holds
// the arguments that the block sets, and the one taken from its label, but no defaults.
type Attrs map[string]any

// A Glyph declares the desired state of one resource on the host, such as a file or a package.
type Glyph struct {
	Kind  string `json:"Kind"`
	Key   Key    `json:"Key"`
	Attrs Attrs  `json:"Attrs"`
	// Secret names the attributes whose values must not be shown, sorted.
	Secret []string `json:"Secret"`
	// SecretParts are the sensitive values within the Secret attributes, sorted, like the password in a URL. They
	// are in plain form, even if the attribute has them escaped or encoded, and include the generated secrets that the
	// attributes were computed from. The journal stores them to redact runs without a scroll. They do not affect the
	// content id.
	SecretParts []string `json:"SecretParts,omitempty"`
	// SecretPieces are the lines and the other values inside those sensitive values, sorted, like the host name in a
	// sensitive JSON text. Messages hide them, and diffs of other files do not. They are stored like SecretParts.
	SecretPieces []string `json:"SecretPieces,omitempty"`
	// SecretEntries lists the sensitive keys, sorted, of each map attribute in Secret. The map's other entries are
	// public. A map that is not listed is sensitive as a whole.
	SecretEntries map[string][]string `json:"SecretEntries,omitempty"`
	// Masked holds copies of the string attributes in Secret, with a placeholder for each sensitive part (see
	// MaskedDiff). A string that is not listed is sensitive as a whole.
	Masked map[string]string `json:"Masked,omitempty"`
	// Withheld names the attributes that are hidden only because their value comes from a file that is not
	// world-readable. They are also in Secret, unless they are part of the key.
	Withheld []string `json:"Withheld,omitempty"`
	// Version is the version of the kind's attribute encoding (Kind.Version).
	Version int `json:"Version"`

	// Protect fails any plan that would remove the resource, or destroy it to replace it. The journal keeps the flag
	// until a scroll declares the glyph without it.
	Protect bool `json:"Protect"`
	// Adopt means that the resource already exists, and golem takes it over.
	Adopt bool `json:"Adopt"`
	// OnUndeclare is the action when the glyph is removed from the scroll: "" restores the original, "leave" leaves the
	// resource unchanged.
	OnUndeclare string `json:"OnUndeclare"`

	// Shares holds each leaf's declaration if this glyph was merged from several leaves. Otherwise it is nil.
	Shares []Share `json:"Shares,omitempty"`
	// Uses lists the module outputs that the glyph was computed from. A difference in Uses alone is not a change.
	Uses []OutputUse `json:"Uses,omitempty"`

	unknownAttrs []string // the arguments that need data which could not be read

	// The journal does not store the fields below. Only Kind and Attrs affect the content id.

	// Exposures lists the public arguments that have a sensitive value.
	Exposures []Exposure `json:"Exposures,omitempty"`
	// MovedFrom is the glyph's previous key, whose journal record it takes over, or "".
	MovedFrom Key `json:"MovedFrom"`
	// FormerKeys are the keys that the glyph may have had before its module was renamed or it became global, the
	// likeliest first. The plan uses the one in the journal as MovedFrom.
	FormerKeys []Key  `json:"FormerKeys,omitempty"`
	Label      string `json:"Label"`
	Each       string `json:"Each"` // the instance's for_each key
	Leaf       string `json:"Leaf"`
	// Files maps each attribute that names a local file (Attr.File) to the file's absolute path. It is empty for a
	// glyph from the journal, which stores the contents under the hash in Attrs. Read it with OpenContent, because it
	// may be a directory (Attr.Directory).
	Files map[string]string `json:"Files"`
	At    Place             `json:"At"` // the block's header
	// Refusal is nil unless the block has the argument refuse.
	Refusal *Refusal `json:"Refusal,omitempty"`
	// AdoptAt is where an adopt block names the key; nil for none.
	AdoptAt    *Place `json:"AdoptAt"`
	attrRanges []attrRange
}

// A Leaf is a scroll that contains glyphs instead of other scrolls. Each leaf succeeds or fails on its own.
type Leaf struct {
	// Path is the labels of the scroll blocks from the root down to the leaf, joined with "/". If the root itself is
	// the leaf, Path is Scroll.Name.
	Path   string `json:"Path"`
	Policy Policy `json:"Policy"`
	// Needs are the paths of earlier leaves that this one depends on. If one of them fails, this leaf is skipped.
	Needs  []string `json:"Needs"`
	Glyphs []*Glyph `json:"Glyphs"` // in source order
	// Claims are the words of the claims arguments of the leaf, and of the scrolls around it, sorted.
	Claims []string `json:"Claims,omitempty"`
	// Lacks describes the data that could not be read; if it is set, the leaf cannot be planned. Held then lists the
	// keys that the leaf is known to declare, and Unsure means that there may be more.
	Lacks  string `json:"Lacks"`
	Held   []Key  `json:"Held"`
	Unsure bool   `json:"Unsure"`
	// Checks are the leaf's check blocks. They must pass after its glyphs are applied and its triggers have run.
	Checks []*Glyph `json:"Checks"`
	At     Place    `json:"At"`
	// IncludedAt is the header of the scroll block that includes the leaf's module; zero outside a module.
	IncludedAt Place `json:"IncludedAt,omitzero"`
	// InModule is true if a module declares the leaf. A plan then only counts the leaf's minor changes.
	InModule bool `json:"InModule,omitempty"`

	openBlocks []Undecided // the blocks that make it Unsure, in a load without defaults
}

// A Scroll is the result of a load: a flat list of leaves in source order, each with its policy.
type Scroll struct {
	Name string `json:"Name"` // identifies the scroll in the journal (its lineage)
	// Defaulted is set if neither a name argument nor --name supplied Name.
	Defaulted bool   `json:"Defaulted"`
	Dir       string `json:"Dir"`    // absolute; the directory it was read from
	Source    string `json:"Source"` // the path as the user gave it, made absolute
	// Digest is a hash over every source file, every file read by a function and every variable's value.
	Digest string  `json:"Digest"`
	Leaves []*Leaf `json:"Leaves"`
	// Entry is the inventory name of the host that the scroll was loaded for, or "". If it is "" but the last apply had
	// such a name, the caller puts that name in LostEntry, and the plan warns.
	Entry     string `json:"Entry,omitempty"`
	LostEntry string `json:"LostEntry,omitempty"`
	// Data holds the results of the scroll's data blocks, in the order in which they were read.
	Data []*Datum `json:"Data"`
	// Open counts the glyphs that were omitted from the leaves because they depend on unread host data.
	Open int `json:"Open"`
	// OpenExposing has those of them that have Exposures.
	OpenExposing []*Glyph `json:"-"`
	// Undecided has the keys that may be missing only because data blocks have fallen to their defaults.
	Undecided []Undecided `json:"Undecided,omitempty"`
	// Skipped are the blocks that may declare more keys on another host, or with other variables.
	Skipped []Skipped `json:"Skipped,omitempty"`
	// Disabled counts the blocks, and the instances of blocks, whose when is false. Those in modules count separately.
	Disabled          int `json:"Disabled,omitempty"`
	DisabledInModules int `json:"DisabledInModules,omitempty"`
	// BlankFiles lists the variable files that are empty or contain only white space.
	BlankFiles []string `json:"BlankFiles,omitempty"`
	// Placeholders lists the sensitive variables that have no value. Only a load that validates goes on without them.
	Placeholders []string `json:"-"`
	// Warnings are about written values that nothing reads, or that do not mean what they seem to.
	Warnings []PlacedProblem `json:"Warnings,omitempty"`
	// Mistakes are the warnings that are certain.
	Mistakes []Mistake `json:"Mistakes,omitempty"`
	// List is nil unless an inventory gives the scroll's host a list of scrolls. The caller of Load sets it.
	List *List `json:"List,omitempty"`
	// HasSiblings is set if the inventory gives the host further scrolls.
	HasSiblings bool `json:"HasSiblings,omitempty"`
	// Written is set if the source has a glyph block or a module, even if for_each and when leave no glyphs. It
	// distinguishes such a scroll from one that is deliberately empty.
	Written bool `json:"Written"`
	// Policies holds the effective policy of each scroll by path ("" for the root). A removed leaf uses that of its
	// nearest ancestor.
	Policies map[string]Policy `json:"Policies"`
	// Files are the sources, by name, for the snippets of later diagnostics.
	Files map[string]*hcl.File `json:"Files"`

	outputs    cty.Value       // see outputsForOthers
	blockTypes map[string]bool // see BlockTypes
	inputs     []input         // see InputsAmong
	parsed     *ParseCache     // Options.Parsed
}

// Glyphs returns every glyph of the scroll in source order.
func (s *Scroll) Glyphs() []*Glyph { return glyphsOf(s.Leaves) }

func glyphsOf(leaves []*Leaf) []*Glyph {
	var all []*Glyph
	for _, leaf := range leaves {
		all = append(all, leaf.Glyphs...)
	}
	return all
}
