package scrolls

import (
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// A Kind is the schema of a kind of glyph, like file or service. It consists of data and pure functions, and never
// accesses a host.
type Kind struct {
	Name    string
	Version int // version of the attribute encoding, stored with every glyph
	// Doc is one paragraph of Markdown that describes the kind, its backups and its undo.
	Doc string
	// LabelAttr, if set, names the attribute that defaults to the block's label: "path" for file "/etc/motd" {}.
	LabelAttr string
	// Divided means that the key depends on more than LabelAttr, so one label can name several resources.
	Divided bool
	// Local means that LabelAttr is a name only within golem, not on the host. In a module, it is prefixed with the
	// module's path, unless the glyph has global = true.
	Local bool
	// Renames means that the key contains a name chosen by the user, as for a command. Changing that name declares a
	// new resource, unless moved_from names the old key.
	Renames bool
	// Combines lets leaves that share a key set different attributes. Otherwise they must declare the same content.
	Combines bool
	// SharedByScrolls lets several scrolls of a host declare one key.
	SharedByScrolls bool
	// NoAdopt, if set, forbids adopting this kind. It is the error message, and should name an alternative.
	NoAdopt string
	Attrs   []Attr
	// ReadsIfAbsent lists the arguments that count beside ensure = "absent". The loader does not evaluate the others, which
	// describe the present resource. If the list is nil, all arguments count.
	ReadsIfAbsent []string
	// Normalize, if set, rewrites the evaluated attributes in place, before the loader validates them.
	Normalize func(a Attrs)
	// Identity returns the unescaped parts of the key after the kind. The loader also calls it with altered attributes,
	// to find out which ones affect the key.
	Identity func(a Attrs) []string
	// Shape, if set, builds the key in place of MakeKey, for keys that need Key.Steps or Key.Member.
	Shape func(a Attrs) Key
	// Check validates the attributes. Their types have already been checked.
	Check func(a Attrs) []Problem
	// Secret, if set, returns the attributes that are sensitive because of the values of other attributes.
	Secret func(a Attrs) []string
	// Canonical, if set, normalizes the attributes before the content id is computed. It must not modify its argument.
	Canonical func(a Attrs) Attrs
	// Brings, if set, returns the glyphs of other kinds that a glyph implies. The loader inserts them next to it, with
	// the same meta-arguments.
	Brings func(a Attrs) []Brought
	// Facts, if set, returns the host facts that applying the glyph sets, keyed by their names in the `host` object.
	Facts func(a Attrs) map[string]string
	// Surface returns the file system path that a glyph changes. base is true if the glyph declares the whole object,
	// not an edit of it; a path has at most one such glyph. Surface is nil for kinds without a path.
	Surface func(a Attrs) (path string, base bool)
}

// KeyOf returns the key of a glyph with these attributes.
func (k *Kind) KeyOf(a Attrs) Key {
	if k.Shape != nil {
		return k.Shape(a)
	}
	return MakeKey(k.Name, k.Identity(a)...)
}

// Description returns g's DisplayOnly argument as one line, or "" if g has none.
func (k *Kind) Description(g *Glyph) string {
	for i := range k.Attrs {
		if k.Attrs[i].DisplayOnly {
			text, _ := g.Attrs[k.Attrs[i].Name].(string)
			return strings.Join(strings.Fields(text), " ")
		}
	}
	return ""
}

// A Brought is a glyph that another glyph implies (see Kind.Brings).
type Brought struct {
	Kind  string
	Attrs Attrs
	// After inserts the glyph after the one that implies it, not before.
	After bool
	// Public means that none of the attributes can come from a sensitive value.
	Public bool
	// Joins makes the glyph conditional: it is added only if several leaves declare the implying glyph, and one of them
	// implies this glyph without Joins.
	Joins bool
}

// An Attr is one attribute of a kind.
type Attr struct {
	Name     string
	Type     cty.Type
	Required bool
	// FromLabel marks a path that defaults to the block's label if that is absolute, and is required otherwise.
	FromLabel bool
	// Several lets the kind's LabelAttr be a list, which declares one glyph for each member. OfOne marks an argument that
	// a list of several cannot have.
	Several, OfOne bool
	// Exact disables type conversion. For example, a file mode written as a number would not mean its octal digits.
	Exact bool
	// Keys marks a list of other glyphs' keys, such as a trigger.
	Keys bool
	// Argv marks a list of a program and its arguments, which no shell reads. The plan warns of a word like ">" in it.
	Argv bool
	// OrString lets a list attribute be a string, which the loader leaves a string.
	OrString bool
	// LiteralList means that only the string of an OrString attribute obeys a #! line, and not the list ["sh", "-ec", TEXT].
	LiteralList bool
	// File marks a string that names a file, relative to its module's directory. The loader replaces it with a FileRef.
	File bool
	// URL lets a File attribute be a URL. The loader leaves a string that contains "://" unchanged.
	URL bool
	// Directory lets a File attribute name a directory. Its content is then one uncompressed tar, which OpenContent
	// reads: "./" first, then all entries except .git in name order, without times or owners. The attribute's value has
	// the tar's hash and size, and "directory": true. The kind must check the targets of links.
	Directory bool
	// Folder means that a string value names a local directory. The loader replaces it with the directory's files.
	Folder bool
	// TypeText overrides the name of Type in the docs.
	TypeText string
	// Null makes null a valid value. Otherwise null means that the attribute is not set.
	Null bool
	// Secret makes the value always sensitive.
	Secret bool
	// DisplayOnly marks a string that only describes the glyph to people. The loader replaces its sensitive parts, so
	// the string never makes the glyph sensitive.
	DisplayOnly bool
	// Exposed names the place where every user of the host can read the value: InArguments, InContent, or a file like
	// "/etc/passwd". The plan refuses a sensitive value there. Empty: there is no such place.
	Exposed string
	// Sum is the rule for merging the values of leaves that share a key.
	Sum SumRule
	// Hint is appended to the error for a wrong type. Sensitive is appended to the error for a sensitive value in the
	// key.
	Hint      string
	Sensitive string
	Default   string // for the docs only, as prose: "0644 for a new file"
	Doc       string // one sentence of Markdown
}

// Places for Attr.Exposed.
const (
	InArguments = "the argument list of a program (ps)"
	InContent   = "the glyph's file" // exposed only if its mode and its directories let every user read it
)

// A Problem is a validation error in one attribute, or in the whole glyph if Attr is empty.
type Problem struct {
	Attr    string `json:"Attr"`
	Summary string `json:"Summary"` // a constant title, like "Path is not absolute"
	Detail  string `json:"Detail"`  // full sentences that describe the error and its fix
}
