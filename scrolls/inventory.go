package scrolls

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"golem/internal/pattern"
)

// InventoryFile is the default file name of an inventory. A file of this name is never loaded as part of a scroll.
const InventoryFile = "golem.hosts.hcl"

// An Inventory lists hosts by name, with their groups and variables.
type Inventory struct {
	Path   string    // as the user named it
	Digest string    // hash of the file, the files that its expressions read, and any saved outputs
	Hosts  []*Member // in the order written
	Groups []string  // sorted names of the groups that are declared or have a host

	// Before has the command "before" of each group with one.
	Before map[string][]string

	file *hcl.File // nil for an Ansible inventory
	// spellings is set for an Ansible inventory.
	spellings ansibleSpellings
	once      sync.Once
	value     cty.Value
	// derivedCache caches derivedValues by their cacheKey.
	derivedCache  sync.Map
	lastDerivedID atomic.Int64
	// usageCache caches the search of inventoryUsage by the scroll's path.
	usageCache sync.Map
	// varFileCache caches plainValues by the file's path.
	varFileCache sync.Map
}

// A Member is one host of an inventory.
type Member struct {
	Name    string
	Address string
	Groups  []string
	Sudo    bool
	// KeyFile and SSHOptions come from an Ansible inventory. SSHOptions is one string with shell quoting.
	KeyFile, SSHOptions string
	// Scrolls has the path of the host's own scroll, or else those of its groups.
	Scrolls []string
	// ListedScrolls has the paths in the "scrolls" of the group all, the host's groups and the host, each once.
	ListedScrolls []string
	// BareGroups has those of Groups that have no block.
	BareGroups []string
	Rollout    Rollout
	// Unsupported is the reason why golem cannot connect as an Ansible inventory specifies, or "". IsLocal is set if
	// that reason is a local connection. HasBecomePassword is set if the inventory has a sudo password, which golem
	// does not use.
	Unsupported                string
	IsLocal, HasBecomePassword bool

	vars    []varSource // later sources override earlier ones
	outputs map[string]cty.Value
	// replacedDefault is the "scroll" of the group all, if that of the group replacedBy has replaced it.
	replacedDefault, replacedBy string
}

// A varSource holds the variables of one group or host block. Those in files (var_files) override values (vars).
type varSource struct {
	values map[string]*variableInput
	files  []string
	group  string // the group that sets the variables; "" for the group all and for a host
}

// Member returns the host with the given name, or nil. inv may be nil.
func (inv *Inventory) Member(name string) *Member {
	if inv == nil {
		return nil
	}
	if i := slices.IndexFunc(inv.Hosts, func(m *Member) bool { return m.Name == name }); i >= 0 {
		return inv.Hosts[i]
	}
	return nil
}

// isFile reports whether a path names the inventory's own file.
func (inv *Inventory) isFile(path string) bool {
	return filepath.Base(path) == filepath.Base(inv.Path) && IsSameFile(path, inv.Path)
}

func (m *Member) values() map[string]cty.Value {
	all := map[string]cty.Value{}
	for _, source := range m.vars {
		for name, g := range source.values {
			if g.whyUnusable == "" {
				all[name] = g.asWritten(name)
			}
		}
	}
	return all
}

// Texts returns the strings and numbers in the host's vars, at any depth, except sensitive ones. It does not read
// var_files.
func (m *Member) Texts() (texts []string) {
	walkScalars(cty.ObjectVal(m.values()), false, func(text string, isSensitive bool) {
		if !isSensitive {
			texts = append(texts, text)
		}
	})
	return texts
}

// hostsValue returns the `hosts` object. It omits variables from var_files, which may be the secrets of one host.
func (inv *Inventory) hostsValue() cty.Value {
	if inv == nil {
		return cty.EmptyObjectVal
	}
	inv.once.Do(func() {
		all := map[string]cty.Value{}
		for _, m := range inv.Hosts {
			all[m.Name] = cty.ObjectVal(map[string]cty.Value{
				"address": cty.StringVal(m.Address), "groups": stringTuple(m.Groups), "vars": cty.ObjectVal(m.values()),
				"outputs": cty.ObjectVal(m.outputs),
			})
		}
		inv.value = cty.ObjectVal(all)
	})
	return inv.value
}

func stringTuple(texts []string) cty.Value {
	values := make([]cty.Value, len(texts))
	for i, text := range texts {
		values[i] = cty.StringVal(text)
	}
	return cty.TupleVal(values)
}

// validMemberName matches valid host and group names. It excludes "@" and ",", which are part of the syntax of --on.
var validMemberName = pattern.Of(`^[A-Za-z0-9_][A-Za-z0-9._:-]*$`)

// ReadInventory reads an HCL inventory, and returns errors in it as *Diagnostics. checkAddress validates each ssh
// address.
func ReadInventory(path string, checkAddress func(string) error) (*Inventory, error) {
	src, err := readSource("inventory", path)
	if err != nil {
		return nil, err
	}
	l := newLoader(Options{})
	r := &inventoryReader{log: l.log, exprs: l.exprs, inv: &Inventory{Path: path}, checkAddress: checkAddress}
	l.files.digest.add("source", "", src)
	l.budget.setInput("inventory", path)
	loaded, err := l.run(func() error {
		file, diags := parseFile(src, path)
		r.inv.file, l.files.byName[path], l.log.diags = file, file, diags
		if body, ok := file.Body.(*hclsyntax.Body); ok && !diags.HasErrors() {
			r.exprs.enterRoot(filepath.Dir(path), body)
			r.exprs.ctx = &hcl.EvalContext{Functions: r.exprs.ctx.Functions}
			r.read(body)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	r.inv.Digest = loaded.Digest
	return r.inv, nil
}

// An inventoryReader evaluates an inventory. Its expressions may call functions, but have no variables.
type inventoryReader struct {
	log   *problemLog
	exprs *evaluator

	inv          *Inventory
	checkAddress func(string) error
}

// An inventoryBlock holds the arguments of a group or host block.
type inventoryBlock struct {
	at      hcl.Range
	address string
	groups  []string
	scroll  string
	scrolls []string
	sudo    *bool
	vars    varSource
	rolloutArguments
}

func (r *inventoryReader) read(body *hclsyntax.Body) {
	const holds = `An inventory holds host "NAME" { } and group "NAME" { } blocks.`
	for _, name := range sortedAttrs(body) {
		r.log.fail("Unsupported argument", holds, body.Attributes[name].NameRange)
	}
	blocks := map[string]map[string]*inventoryBlock{"group": {}, "host": {}}
	var order []string
	for _, block := range body.Blocks {
		known := blocks[block.Type]
		if known == nil {
			r.log.fail("Unsupported block type", holds+didYouMean(block.Type, []string{"host", "group"}), block.DefRange())
			continue
		}
		name, ok := r.log.requireLabel(block)
		switch {
		case !ok:
		case !validMemberName().MatchString(name):
			r.log.fail("Name is not valid", `A name has letters from a to z in either case, digits, ".", ":", "_" and "-". A user goes into the address.`, block.LabelRanges[0])
		case known[name] != nil:
			r.log.failConflict(block.DefRange(), known[name].at, "Duplicate "+block.Type, fmt.Sprintf("%q is declared already.", name))
		default:
			known[name] = r.readBlock(block)
			if block.Type == "host" {
				order = append(order, name)
			} else if name != "all" {
				known[name].vars.group = name
			}
		}
	}
	groups := slices.Collect(maps.Keys(blocks["group"]))
	r.inv.Before = map[string][]string{}
	for name, b := range blocks["group"] {
		if len(b.before) > 0 {
			r.inv.Before[name] = b.before
		}
	}
	for _, name := range order {
		m := newMember(name, blocks["host"][name], blocks["group"])
		m.Rollout = rolloutOf(blocks["host"][name], blocks["group"], r.exprs.absPath("."))
		r.inv.Hosts, groups = append(r.inv.Hosts, m), append(groups, m.Groups...)
	}
	r.inv.Groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	r.checkNeeds(blocks["group"])
}

// newMember merges a host's block with the blocks of its groups. The group "all" has the lowest precedence.
func newMember(name string, own *inventoryBlock, groups map[string]*inventoryBlock) *Member {
	m := &Member{Name: name, Address: cmp.Or(own.address, name), Groups: own.groups}
	var all []*inventoryBlock
	for _, group := range append([]string{"all"}, own.groups...) {
		if groups[group] != nil {
			all = append(all, groups[group])
		} else if group != "all" {
			m.BareGroups = append(m.BareGroups, group)
		}
	}
	for i, b := range append(all, own) {
		m.vars, m.ListedScrolls = append(m.vars, b.vars), addScrolls(m.ListedScrolls, b.scrolls)
		if b.sudo != nil {
			m.Sudo = *b.sudo
		}
		hasOnlyDefault := i > 0 && all[0] == groups["all"] && slices.Equal(m.Scrolls, []string{all[0].scroll})
		switch {
		case b.scroll == "":
		case b == own:
			m.Scrolls, m.replacedDefault = []string{b.scroll}, ""
		case hasOnlyDefault:
			m.Scrolls, m.replacedDefault, m.replacedBy = []string{b.scroll}, all[0].scroll, b.vars.group
		case !slices.Contains(m.Scrolls, b.scroll):
			m.Scrolls = append(m.Scrolls, b.scroll)
		}
	}
	return m
}

// commonArguments are allowed in both group and host blocks.
var commonArguments = []string{"scroll", "scrolls", "sudo", "vars", "var_files", "before", "after"}

func groupArguments() []string { return slices.Concat(commonArguments, []string{"needs"}) }

func (r *inventoryReader) readBlock(block *hclsyntax.Block) *inventoryBlock {
	b := &inventoryBlock{at: block.DefRange()}
	r.log.rejectBlocks(block.Body, "A "+block.Type+" has no blocks in it. Write vars = { name = value }.")
	known := groupArguments()
	if block.Type == "host" {
		known = slices.Concat(commonArguments, []string{"address", "groups"})
	}
	for _, name := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[name]
		if !slices.Contains(known, name) {
			r.log.fail("Unsupported argument", fmt.Sprintf("A %s has no argument %q.%s", block.Type, name, suggestArgument(name, known)), attr.NameRange)
		} else if value, ok := r.exprs.eval(attr.Expr, r.exprs.ctx); ok && !value.IsNull() {
			r.readArgument(b, attr, value)
		}
	}
	return b
}

func (r *inventoryReader) readArgument(b *inventoryBlock, attr *hclsyntax.Attribute, value cty.Value) {
	switch attr.Name {
	case "address":
		for _, b.address = range r.readStrings(attr, value, cty.String) {
			if err := r.checkAddress(b.address); err != nil {
				r.log.fail("Address is not valid", Sentence(err), attr.Expr.Range())
			}
		}
	case "groups":
		for _, group := range r.readStrings(attr, value, cty.List(cty.String)) {
			if !validMemberName().MatchString(group) {
				r.log.fail("Name is not valid", fmt.Sprintf(`%q is no group's name. That has letters from a to z in either case, digits, ".", ":", "_" and "-".`, group), attr.Expr.Range())
			} else if !slices.Contains(b.groups, group) {
				b.groups = append(b.groups, group)
			}
		}
	case "scroll":
		if t := value.Type(); t.IsTupleType() || t.IsListType() {
			r.log.fail("Wrong type of value", `"scroll" is one path. For several, write scrolls = [ … ].`, attr.Expr.Range())
			return
		}
		for _, path := range r.readStrings(attr, value, cty.String) {
			b.scroll = r.exprs.absPath(path)
		}
	case "scrolls":
		for _, path := range r.readStrings(attr, value, cty.List(cty.String)) {
			b.scrolls = append(b.scrolls, r.exprs.absPath(path))
		}
	case "var_files":
		for _, path := range r.readStrings(attr, value, cty.List(cty.String)) {
			b.vars.files = append(b.vars.files, r.exprs.absPath(path))
		}
	case "needs":
		b.needs, b.needsAt = r.readStrings(attr, value, cty.List(cty.String)), attr.Expr.Range()
	case "before":
		b.before = r.readCommand(attr, value)
	case "after":
		b.after = r.readCommand(attr, value)
	case "sudo":
		b.sudo = new(r.log.literalBool(attr, false))
	case "vars":
		b.vars.values = r.readVars(attr, value)
	}
}

// readStrings converts an argument to typ, a string or a list of strings, and returns the strings. It returns nil after
// an error.
func (r *inventoryReader) readStrings(attr *hclsyntax.Attribute, value cty.Value, typ cty.Type) []string {
	value, _ = value.UnmarkDeep()
	typed, err := convert.Convert(value, typ)
	if err != nil {
		r.log.fail("Wrong type of value", fmt.Sprintf("%q is %s; %s is given.", attr.Name, describeType(typ), describeType(value.Type())), attr.Expr.Range())
		return nil
	}
	values := []cty.Value{typed}
	if typ != cty.String {
		values = typed.AsValueSlice()
	}
	var all []string
	for _, v := range values {
		if v.IsNull() || strings.TrimSpace(v.AsString()) == "" {
			r.log.fail("Value is empty", fmt.Sprintf("%q holds an empty text.", attr.Name), attr.Expr.Range())
			return nil
		}
		all = append(all, v.AsString())
	}
	return all
}

func (r *inventoryReader) readVars(attr *hclsyntax.Attribute, value cty.Value) map[string]*variableInput {
	value, marks := value.Unmark()
	if t := value.Type(); !t.IsObjectType() && !t.IsMapType() {
		r.log.fail("Wrong type of value", fmt.Sprintf(`"vars" is an object, like { workers = 4 }; %s is given.`, describeType(t)), attr.Expr.Range())
		return nil
	}
	all := map[string]*variableInput{}
	for name, v := range value.AsValueMap() {
		all[name] = &variableInput{expr: attr.Expr, value: v.WithMarks(marks), source: r.inv.Path, isShared: true}
	}
	return all
}

// checkInventoryFile rejects a golem.hosts.hcl in dir that has blocks of a scroll. The loader skips that file, so golem
// would otherwise remove those glyphs from the host.
func (s *sourceFiles) checkInventoryFile(dir string) error {
	name := filepath.Join(dir, InventoryFile)
	s.trackPath(name)
	if inv := s.opts.Inventory; inv != nil && inv.isFile(name) {
		return nil // already validated as an inventory
	}
	src, err := readSource("inventory", name)
	if err != nil {
		return nil //nolint:nilerr // a scroll does not need the file, which may be missing or unreadable
	}
	file, _ := parseFile(src, name) // ignore syntax errors: commands that use the inventory report them
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok {
		return nil
	}
	for _, block := range body.Blocks {
		isHostGroup := block.Type == "group" && !declaresGroup(block)
		if block.Type != "host" && !isHostGroup {
			return fmt.Errorf("read scroll %s:%d: an inventory cannot have this %s block, and a file of this name is no part of a scroll; rename the file",
				name, block.DefRange().Start.Line, block.Type)
		}
	}
	return nil
}

// declaresGroup reports whether a group block looks like a Unix group glyph: it has a non-inventory argument.
func declaresGroup(block *hclsyntax.Block) bool {
	return slices.ContainsFunc(sortedAttrs(block.Body), func(name string) bool { return !slices.Contains(groupArguments(), name) })
}
