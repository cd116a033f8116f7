package scrolls

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/internal/mask"
	"golem/scrolls/internal/syntax"
)

// Options are what a scroll is loaded with: everything that is not written in it.
type Options struct {
	Kinds []Kind
	// Checks are the kinds of checks: they are declared as kinds of glyphs are.
	Checks []Kind
	// Data are the kinds of data blocks, and Read looks up what one names. Without Read the scroll is loaded, but cannot be
	// planned if it has any.
	Data []DataKind
	Read func(g *Glyph) (map[string]string, error)
	// Facts are the attributes of the host object, as plain values.
	Facts map[string]any
	// LeftOut, where set, reports whether the run leaves a glyph out. Such a glyph sets no fact.
	LeftOut func(g *Glyph) bool
	// Inventory is the language's `hosts`, and Member its entry for this host. Both may be nil.
	Inventory *Inventory
	Member    *Member
	// HostDisk, where set, looks at another host's files: HostPolicy, and those that the scroll names by absolute paths.
	HostDisk func(DiskQuery) (DiskAnswer, error)
	// Offline loads the scroll for another host, without a connection. Its Facts and files are open then, as data is
	// without Read, and so are the secrets that nobody gave.
	Offline bool
	// Environ is searched for GOLEM_VAR_x.
	Environ  []string
	VarFiles []string
	// Piped, where set, returns the bytes of one of VarFiles that is a pipe, and nil for an ordinary file.
	Piped func(name string) ([]byte, error)
	// Identity is a file with the keys that open encrypted files of variables; "" for none.
	Identity string
	// ReadIdentity, where set, returns the bytes of that file.
	ReadIdentity func() ([]byte, error)
	Vars         []string // name=value
	// Name overrides the scroll's own name.
	Name string
	// DefaultName is asked for a scroll without a written name, with its Source. If it returns "", the path gives the name.
	DefaultName func(source string) string
	// HostPolicy is a file with the host's own policy; it need not exist.
	HostPolicy string
	// Note, where set, is called with the absolute path of everything that is read, or looked for. Calls may come side by side.
	Note func(path string)
	// Unsaved has the texts that an editor holds of a scroll's files, by path. They replace the texts on the disk.
	Unsaved map[string]string
	// AllowUnset lets variables go without a value, for an editor. Glyphs that use them are checked as far as they are known.
	AllowUnset bool
	// Validating also looks for mistakes in expressions whose values are not known.
	Validating bool
	// Interrupt, when closed, ends the loading with context.Canceled.
	Interrupt <-chan struct{}

	may allowance // the usual one, where it is none
}

// A loader holds what is known while a scroll is loaded.
type loader struct {
	o             Options
	s             *Scroll
	kinds, checks map[string]*kindInfo
	data          map[string]*dataInfo
	diags         hcl.Diagnostics
	seen          digester
	facts         cty.Value
	// in is the module that is loaded, ctx what expressions see: the module's names, or
	// beside them those of one instance of a block that repeats.
	in  *scope
	ctx *hcl.EvalContext
	// bodies are the modules that were read, by directory; shownDir is the outermost's as the user calls it.
	bodies   map[string]*hclsyntax.Body
	shownDir string
	// parsed has templates by their name and text.
	parsed map[[2]string]hclsyntax.Expression
	// unread are the data blocks that could not be read, each with why. missed says for each value that is open for that
	// which ones it needs, and openAt where a scroll block has such a for_each or when. unsure counts what it leaves open how
	// many there are of.
	unread map[string]string
	missed []string
	openAt map[string]bool
	unsure int
	// offline has the expressions that are open for Options.Offline, and lookedOffline says that the current one asked for
	// a file of the host. sealed says that an encrypted file of variables stays closed.
	offline       map[hcl.Range]bool
	lookedOffline bool
	sealed        bool
	// secrets are the sensitive values that expressions have used, and learned the references that were searched for them.
	secrets mask.Index
	learned map[reading]bool
	// public is true for a text that went into a sensitive expression unmarked, and false for one that is declared sensitive.
	public map[string]bool
	// skipped has the entries of Scroll.Skipped.
	skipped map[Skipped]bool
	// adopted are what the adopt blocks name.
	adopted []adoption
	// needs are those of all scroll blocks. places has what scroll blocks stand in a scroll, and around the scroll that
	// another one stands in, both by path.
	needs  []need
	places map[string][]place
	around map[string]string
	// claims has the scrolls that claim each word.
	claims map[string][]claim
	// renames are the moved_from of all scroll blocks, and formerPaths the paths that each scroll may have had.
	renames     []rename
	formerPaths map[string][]string

	may      allowance
	now      atomic.Pointer[mark] // for who watches
	hashing  atomic.Bool          // a file may have any size, so maxWork does not count that time
	declared int                  // glyphs, instances and modules
	full     bool                 // more are declared than may be, which is noted
}

// kindInfo is a kind with its attributes by name.
type kindInfo struct {
	Kind
	attrs map[string]*Attr
	check bool // a kind of check, not of glyph
	data  bool // a kind of data block
}

// one names one of the kind, with its article, whose first letter is given.
func (k *kindInfo) one(article string) string {
	if strings.ContainsRune("aeio", rune(k.Name[0])) || k.check && k.Name == "http" {
		article += "n"
	}
	if k.check {
		return article + " " + k.Name + " check"
	}
	if k.data {
		return article + fmt.Sprintf(" data %q block", k.Name)
	}
	return article + " " + k.Name
}

// Load reads a scroll: a .hcl file, or a directory whose .hcl files are read in name
// order as one. Mistakes in it are *Diagnostics, all of them at once; anything else
// is an ordinary error. What cannot be read is never taken for an empty scroll.
func Load(path string, o Options) (*Scroll, error) {
	return loadWithOwnFacts(o, func(o Options) (*Scroll, error) {
		l := newLoader(o)
		return l.guarded(func() error { return l.read(path, l.evaluate) })
	})
}

// read parses the files of a scroll and hands them on, unless something is wrong with them.
func (l *loader) read(path string, then func(bodies []*hclsyntax.Body, vars []string) error) error {
	files, vars, err := l.find(path)
	if err != nil {
		return err
	}
	bodies, err := l.parse(files, "")
	if err != nil || l.diags.HasErrors() {
		return err
	}
	return then(bodies, vars)
}

// LoadText loads a scroll of one file from its text; it has no directory.
func LoadText(text string, o Options) (*Scroll, error) {
	l := newLoader(o)
	const name = "the scroll"
	if err := syntax.Check([]byte(text), name); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return l.guarded(func() error {
		file, diags := parseFile([]byte(text), name)
		l.diags = append(l.diags, diags...)
		l.s.Files[name] = file
		l.s.Source, l.s.Dir = name, "/"
		body, ok := file.Body.(*hclsyntax.Body)
		if !ok || diags.HasErrors() {
			return nil
		}
		return l.evaluate([]*hclsyntax.Body{body}, nil)
	})
}

func newLoader(o Options) *loader {
	l := &loader{
		o: o, s: &Scroll{Files: map[string]*hcl.File{}, Policies: map[string]Policy{}},
		facts: hostValue(o), bodies: map[string]*hclsyntax.Body{}, places: map[string][]place{}, around: map[string]string{},
		data: indexData(o.Data), unread: map[string]string{}, openAt: map[string]bool{},
		claims: map[string][]claim{}, formerPaths: map[string][]string{},
		may: cmp.Or(o.may, usual), learned: map[reading]bool{}, public: map[string]bool{}, skipped: map[Skipped]bool{},
	}
	if o.Member != nil {
		l.s.Entry = o.Member.Name
	}
	if o.Offline {
		l.unread["host"], l.offline = offlineReason, map[hcl.Range]bool{}
	}
	index := func(kinds []Kind) map[string]*kindInfo {
		all := map[string]*kindInfo{}
		for i := range kinds {
			info := &kindInfo{Kind: kinds[i], attrs: map[string]*Attr{}}
			for j := range info.Attrs {
				info.attrs[info.Attrs[j].Name] = &info.Attrs[j]
			}
			all[info.Name] = info
		}
		return all
	}
	l.kinds, l.checks = index(o.Kinds), index(o.Checks)
	for _, check := range l.checks {
		check.check = true
	}
	return l
}

// evaluate turns the parsed bodies into the scroll.
func (l *loader) evaluate(bodies []*hclsyntax.Body, varFiles []string) error {
	root := merge(bodies)
	if err := l.resolve(root, varFiles); err != nil || l.diags.HasErrors() {
		return err
	}
	named := l.name(root)
	policy, err := l.hostPolicy()
	if err != nil {
		return err
	}
	l.moduleTop(policy)
	l.connect()
	l.checkRenames()
	if l.diags.HasErrors() {
		return nil
	}
	l.s.Written = writes(root)
	l.checkEmpty(root, named)
	l.checkKeys()
	l.markAdopted()
	return nil
}

// resolve gives the names of the outermost module their values.
func (l *loader) resolve(root *hclsyntax.Body, varFiles []string) error {
	dir, err := filepath.EvalSymlinks(l.s.Dir)
	if err != nil {
		dir = l.s.Dir
	}
	l.in = l.newScope(nil, dir, "", "", root)
	l.ctx = l.in.ctx
	if err := l.variables(root, varFiles); err != nil {
		return err
	}
	if l.diags.HasErrors() {
		return nil
	}
	l.names(root)
	if l.diags.HasErrors() {
		return nil
	}
	if l.validateLate(); l.diags.HasErrors() {
		return nil
	}
	l.readOutputs(root)
	return nil
}

// sortedAttrs lists a body's arguments in source order.
func sortedAttrs(body *hclsyntax.Body) []string {
	type place struct {
		name string
		at   *hcl.Range
	}
	all := make([]place, 0, 8) // few have more
	for name, attr := range body.Attributes {
		all = append(all, place{name, &attr.SrcRange})
	}
	slices.SortFunc(all, func(a, b place) int {
		return cmp.Or(strings.Compare(a.at.Filename, b.at.Filename), a.at.Start.Byte-b.at.Start.Byte)
	})
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].name
	}
	return names
}

// checkEmpty refuses a scroll that declares nothing without saying so.
func (l *loader) checkEmpty(root *hclsyntax.Body, named bool) {
	if len(l.s.Glyphs()) > 0 || named || len(l.missed) > 0 {
		return
	}
	l.fail("Scroll declares nothing",
		"The scroll has no glyph (resource). Add one, like file \"/etc/motd\" { content = \"hello\" }. To undo everything, "+
			"run golem destroy, or declare an empty scroll with only name = \"…\".",
		top(root))
}

// writes says whether a glyph or a module is written in a scroll.
func writes(body *hclsyntax.Body) bool {
	return slices.ContainsFunc(body.Blocks, func(block *hclsyntax.Block) bool {
		switch block.Type {
		case "variable", "locals", "output", "data", "policy", "adopt", "check", "precondition":
			return false
		case "scroll":
			return block.Body.Attributes["source"] != nil || writes(block.Body)
		}
		return true
	})
}

// top is the place of what is wrong with a scroll as a whole.
func top(root *hclsyntax.Body) hcl.Range {
	return hcl.Range{Filename: root.SrcRange.Filename, Start: hcl.InitialPos, End: hcl.InitialPos}
}

// fail notes a mistake. A value that only the host could tell has none.
func (l *loader) fail(summary, detail string, at hcl.Range) {
	if l.offline[at] {
		l.missed = append(l.missed, offlineReason)
		return
	}
	l.diags = append(l.diags, &hcl.Diagnostic{Severity: hcl.DiagError, Summary: summary, Detail: detail, Subject: &at})
}
