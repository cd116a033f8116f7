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

	"golem/scrolls/internal/syntax"
)

// Options are the inputs of a load, other than the scroll's own files.
type Options struct {
	Kinds []Kind
	// Checks are the kinds of check blocks.
	Checks []Kind
	// Data are the kinds of data blocks, and Read reads one block's values from the host. If Read is nil, a scroll with
	// data blocks loads, but cannot be planned.
	Data []DataKind
	Read func(g *Glyph) (map[string]string, error)
	// Facts are the attributes of the host object, as plain values.
	Facts map[string]any
	// LeftOut, if set, reports whether the run excludes a glyph. Facts that such a glyph would set, like a new
	// hostname, are ignored. So are the preconditions of a leaf that has only such glyphs.
	LeftOut func(g *Glyph) bool
	// NoteSensitive, if set, is called with the name of each sensitive variable.
	NoteSensitive func(name string)
	// Inventory supplies the `hosts` object, and Member is the host that the scroll is loaded for. Both may be nil.
	Inventory *Inventory
	Member    *Member
	// HostDisk, if set, reads files on a remote host: HostPolicy, and all absolute paths in the scroll.
	HostDisk func(DiskQuery) (DiskAnswer, error)
	// Offline loads the scroll for a remote host without connecting to it. The host's facts and files are then unknown
	// values, and so are sensitive variables that have no value.
	Offline bool
	// Placeholder, if set, lets a load go on without the secrets. Encrypted files are skipped if Identity is empty, and
	// Placeholder returns the text for each string variable that then has no value.
	Placeholder func(variable string) string
	// Preview, if set, receives the declarations of an Offline load.
	Preview *Preview
	// Environ holds NAME=value entries. GOLEM_VAR_x sets the variable x.
	Environ  []string
	VarFiles []string
	// Piped, if set, is called for each of VarFiles. It returns the contents of a pipe, and nil for a regular file.
	Piped func(name string) ([]byte, error)
	// Identity is the path of the age or ssh key that decrypts variable files, or "".
	Identity string
	// ReadIdentity, if set, returns the contents of the Identity file.
	ReadIdentity func() ([]byte, error)
	Vars         []string // name=value
	// Name overrides the scroll's own name.
	Name string
	// DefaultName returns the name for a scroll that sets none, given its Source. If it returns "", the name comes from
	// the path.
	DefaultName func(source string) string
	// HostPolicy is the path of the host's golem.hcl, which need not exist.
	HostPolicy string
	// Journal is the absolute path of this machine's journal, or "". A source directory must not contain it.
	Journal string
	// Note, if set, is called with the absolute path of every file that the load reads or looks for. Calls may be
	// concurrent.
	Note func(path string)
	// Unsaved holds an editor's unsaved buffers by path. They override the files on disk.
	Unsaved map[string]string
	// AllowUnset lets variables go without a value, for an editor. Glyphs that use them are checked as far as they are
	// known.
	AllowUnset bool
	// Validating also looks for errors in expressions whose values are unknown.
	Validating bool
	// Parsed, if set, shares the parsed files with the loads for other hosts.
	Parsed *ParseCache
	// Interrupt, when closed, ends the loading with context.Canceled.
	Interrupt <-chan struct{}

	limits loadLimits // zero means defaultLimits
}

// A loader holds the state of one load.
type loader struct {
	opts              Options
	result            *Scroll
	kinds, checkKinds map[string]*kindInfo
	dataKinds         map[string]*dataInfo
	diags             hcl.Diagnostics
	digest            digester
	inputs            inputList
	facts             cty.Value
	// module is the module being loaded. ctx is its evaluation context, or a child context that adds `each`.
	module *scope
	ctx    *hcl.EvalContext
	// bodies caches parsed modules by directory. displayDir is the root module's directory as the user wrote it.
	bodies     map[string]*hclsyntax.Body
	displayDir string
	// parsed is Options.Parsed, or else a cache for this load alone.
	parsed *ParseCache
	// readErrors maps each unread data block to the reason. unknownReasons collects those reasons whenever an unknown
	// value is used. unknownScrolls has the paths of scroll blocks whose for_each or when is unknown. unknownForEach
	// counts the for_each arguments with unknown keys.
	readErrors     map[string]string
	unknownReasons []string
	unknownScrolls map[string]bool
	unknownForEach int
	// offlineExprs has the expressions that are unknown under Options.Offline. neededHostFile is set if the current
	// expression tried to read a remote file. skippedEncrypted is set if a variable file was not decrypted.
	offlineExprs     map[hcl.Range]bool
	neededHostFile   bool
	skippedEncrypted bool
	secrets          *secretTracker
	// skipped is the set of entries in Scroll.Skipped.
	skipped   map[Skipped]bool
	adoptions []adoption
	// needs are the dependencies of all scroll blocks. children and parents describe the tree of scrolls, by path.
	needs    []need
	neededBy []need
	children map[string][]childScroll
	parents  map[string]string
	// traced holds copies of values, marked with the module outputs that they derive from (see output_uses.go).
	// enclosingUses are the outputs that the for_each and when of the enclosing scroll blocks use.
	traced        map[contextRoot]map[string]cty.Value
	enclosingUses []OutputUse
	// claims maps each claimed name to the scrolls that claim it.
	claims map[string][]claim
	// claimsByPath maps each scroll to the names that it claims.
	claimsByPath map[string][]string
	// renames are the moved_from arguments of all scroll blocks. formerPaths has each scroll's possible earlier paths.
	renames     []rename
	formerPaths map[string][]string
	// warnings is the set of Scroll.Warnings. jinjaUses are those of the current expression. templateFailures has the
	// errors in template files, by the text that templatefile returned for them.
	warnings         map[PlacedProblem]bool
	passedPaths      []*passedPath
	jinjaUses        []jinjaUse
	templateFailures map[string]*templateFailure

	limits           loadLimits
	position         atomic.Pointer[loadPosition] // read by runWithLimits
	isHashing        atomic.Bool                  // set while hashing a file, which may have any size; maxCPUTime does not apply
	declarationCount int                          // number of glyphs, instances and modules
	isOverLimit      bool                         // declarationCount is over its limit, and the error is recorded
}

// kindInfo is a Kind with its attributes indexed by name.
type kindInfo struct {
	Kind
	attrs   map[string]*Attr
	isCheck bool // a kind of check, not of glyph
	isData  bool // a kind of data block
}

// withArticle names the kind for a message, like "an apt" or "A tcp check". article is "a" or "A".
func (k *kindInfo) withArticle(article string) string {
	if strings.ContainsRune("aeio", rune(k.Name[0])) || (k.isCheck && k.Name == "http") {
		article += "n"
	}
	if k.isCheck {
		return article + " " + k.Name + " check"
	}
	if k.isData {
		return article + fmt.Sprintf(" data %q block", k.Name)
	}
	return article + " " + k.Name
}

// Load reads a scroll from a .hcl file, or from all .hcl files of a directory in name order. Errors in the source are
// returned together as *Diagnostics. An unreadable scroll is an error, never an empty scroll.
func Load(path string, o Options) (*Scroll, error) {
	return loadWithDeclaredFacts(o, func(o Options) (*Scroll, error) {
		l := newLoader(o)
		return l.runWithLimits(func() error { return l.parseScroll(path, l.evaluate) })
	})
}

// parseScroll parses the files of a scroll and, if they have no errors, passes them to then.
func (l *loader) parseScroll(path string, then func(bodies []*hclsyntax.Body, vars []string) error) error {
	files, vars, err := l.findFiles(path)
	if err != nil {
		return err
	}
	bodies, err := l.parseFiles(files, "")
	if err != nil || l.diags.HasErrors() {
		return err
	}
	return then(bodies, vars)
}

// LoadText loads a single-file scroll from a string. Relative file names are resolved against "/".
func LoadText(text string, o Options) (*Scroll, error) {
	l := newLoader(o)
	const name = "the scroll"
	if err := syntax.Check([]byte(text), name); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return l.runWithLimits(func() error {
		file, diags := parseFile([]byte(text), name)
		l.diags = append(l.diags, diags...)
		l.result.Files[name] = file
		l.result.Source, l.result.Dir = name, "/"
		body, ok := file.Body.(*hclsyntax.Body)
		if !ok || diags.HasErrors() {
			return nil
		}
		return l.evaluate([]*hclsyntax.Body{body}, nil)
	})
}

func newLoader(o Options) *loader {
	l := &loader{
		opts: o, result: &Scroll{Files: map[string]*hcl.File{}, Policies: map[string]Policy{}, parsed: o.Parsed},
		parsed: cmp.Or(o.Parsed, &ParseCache{}),
		facts:  hostValue(o), bodies: map[string]*hclsyntax.Body{}, children: map[string][]childScroll{}, parents: map[string]string{},
		dataKinds: indexData(o.Data), readErrors: map[string]string{}, unknownScrolls: map[string]bool{},
		claims: map[string][]claim{}, claimsByPath: map[string][]string{}, formerPaths: map[string][]string{},
		limits: cmp.Or(o.limits, defaultLimits), secrets: newSecretTracker(), skipped: map[Skipped]bool{},
		traced: map[contextRoot]map[string]cty.Value{}, warnings: map[PlacedProblem]bool{}, templateFailures: map[string]*templateFailure{},
	}
	if o.Member != nil {
		l.result.Entry = o.Member.Name
	}
	if o.Offline {
		l.readErrors["host"], l.offlineExprs = offlineReason, map[hcl.Range]bool{}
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
	l.kinds, l.checkKinds = index(o.Kinds), index(o.Checks)
	for _, check := range l.checkKinds {
		check.isCheck = true
	}
	return l
}

// evaluate turns the parsed bodies into the scroll.
func (l *loader) evaluate(bodies []*hclsyntax.Body, varFiles []string) error {
	root := mergeBodies(bodies)
	if err := l.resolveRoot(root, varFiles); err != nil || l.diags.HasErrors() {
		return err
	}
	named := l.readName(root)
	policy, err := l.readHostPolicy()
	if err != nil {
		return err
	}
	l.readModuleBody(policy)
	l.resolveNeeds()
	l.checkRenames()
	if l.diags.HasErrors() {
		return nil
	}
	l.result.Written = hasGlyphsOrModules(root)
	l.checkEmpty(root, named)
	l.checkKeys()
	l.markAdopted()
	return nil
}

// resolveRoot evaluates the variables, locals, modules and outputs of the root module.
func (l *loader) resolveRoot(root *hclsyntax.Body, varFiles []string) error {
	dir, err := filepath.EvalSymlinks(l.result.Dir)
	if err != nil {
		dir = l.result.Dir
	}
	l.module = l.newScope(nil, dir, "", "", root)
	l.ctx = l.module.ctx
	if err := l.resolveVariables(root, varFiles); err != nil {
		return err
	}
	if l.diags.HasErrors() {
		return nil
	}
	l.resolveNames(root)
	if l.diags.HasErrors() {
		return nil
	}
	if l.runLateValidations(); l.diags.HasErrors() {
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
	all := make([]place, 0, 8) // enough for most blocks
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

// checkEmpty rejects a scroll without glyphs, unless it depends on unread data, or sets a name to show that it is empty
// on purpose.
func (l *loader) checkEmpty(root *hclsyntax.Body, named bool) {
	if len(l.result.Glyphs()) > 0 || named || len(l.unknownReasons) > 0 {
		return
	}
	l.fail("Scroll declares nothing",
		"The scroll has no glyph (resource). Add one, like file \"/etc/motd\" { content = \"hello\" }. To undo everything, "+
			"run golem destroy, or declare an empty scroll with only name = \"…\".",
		startOfFile(root))
}

// hasGlyphsOrModules reports whether body contains a glyph block or includes a module, at any depth.
func hasGlyphsOrModules(body *hclsyntax.Body) bool {
	return slices.ContainsFunc(body.Blocks, func(block *hclsyntax.Block) bool {
		switch block.Type {
		case "variable", "locals", "output", "data", "policy", "adopt", "check", "precondition":
			return false
		case "scroll":
			return block.Body.Attributes["source"] != nil || hasGlyphsOrModules(block.Body)
		}
		return true
	})
}

// startOfFile returns the position for errors about the scroll as a whole.
func startOfFile(root *hclsyntax.Body) hcl.Range {
	return hcl.Range{Filename: root.SrcRange.Filename, Start: hcl.InitialPos, End: hcl.InitialPos}
}

// fail records an error, unless it is about a value that is unknown under Options.Offline.
func (l *loader) fail(summary, detail string, at hcl.Range) {
	if l.offlineExprs[at] {
		l.unknownReasons = append(l.unknownReasons, offlineReason)
		return
	}
	l.diags = append(l.diags, &hcl.Diagnostic{Severity: hcl.DiagError, Summary: summary, Detail: detail, Subject: &at})
}
