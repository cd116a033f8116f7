package scrolls

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/hcl/v2"

	"golem/scrolls/usage"
)

// inventoryUsage returns the uses of variables in this scroll and in the inventory's other scrolls. It returns nil for
// an inventory of Ansible, whose variables a playbook may read.
func (r *variableReader) inventoryUsage() *usage.Index {
	inv, source := r.opts.Inventory, r.files.source
	if inv == nil || inv.file == nil {
		return nil
	}
	search, _ := inv.usageCache.LoadOrStore(source, sync.OnceValue(func() *usage.Index {
		paths := []string{source}
		for _, m := range inv.Hosts {
			paths = append(paths, m.AllScrolls()...)
		}
		slices.Sort(paths)
		return usage.Search(filepath.Dir(inv.Path), slices.Compact(paths), Decoded)
	}))
	return search.(func() *usage.Index)()
}

// warnIfUnused warns of an inventory's variable that this scroll does not declare, unless another scroll uses it. vars
// is the argument that sets the variable. It is nil for a variable at the given place in var_files, which `hosts` omits.
func (r *variableReader) warnIfUnused(name string, vars hcl.Expression, at hcl.Range) {
	uses := r.inventoryUsage()
	if uses == nil || uses.MayDeclare(name) {
		return
	}
	if vars != nil {
		if uses.MayRead(name) {
			return
		}
		at = append(literalKeys(vars, []string{name}), vars.Range())[0]
	}
	hint := cmp.Or(didYouMean(name, slices.DeleteFunc(uses.Names(), func(other string) bool { return other == name })), " Declare it, or remove it.")
	r.log.warn("Variable is not used", fmt.Sprintf("No scroll declares or reads the inventory's variable %q.%s", name, hint), at)
	if r.opts.Note != nil { // a cached plan must lose the warning once another scroll uses the variable
		for _, path := range uses.Paths {
			r.files.trackAbsPath(path)
		}
	}
}

// othersMayRead reports whether an attribute of an inventory's variable may have a reader other than v.
func (r *variableReader) othersMayRead(v *variable, attribute string) bool {
	uses := r.inventoryUsage()
	isOther := func(path string) bool { return !IsSameFile(path, v.block.DefRange().Filename) }
	return uses == nil || uses.MayRead(v.name) || slices.ContainsFunc(uses.FilesWithAttribute(v.name, attribute), isOther)
}
