package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/zclconf/go-cty/cty"
)

// This file adds up a host's scrolls, and tells where one block of an inventory overrides another (docs/design/lists.md).

// AllScrolls returns the paths of ListedScrolls and then of Scrolls, each once. m may be nil.
func (m *Member) AllScrolls() []string {
	if m == nil {
		return nil
	}
	return addScrolls(slices.Clone(m.ListedScrolls), m.Scrolls)
}

// addScrolls appends each path that does not name a scroll of the list.
func addScrolls(list, paths []string) []string {
	for _, path := range paths {
		if !hasScroll(list, path) {
			list = append(list, path)
		}
	}
	return list
}

func hasScroll(list []string, path string) bool {
	return slices.ContainsFunc(list, func(other string) bool { return other == path || IsSameFile(other, path) })
}

// Notes describes the settings of a host that replace another group's without the user's say. Each note continues a
// sentence like "On web1, ". The note on the host's scroll is left out unless usesItsScroll. inv and m may be nil.
func (inv *Inventory) Notes(m *Member, usesItsScroll bool) (notes []string) {
	if inv == nil || m == nil {
		return nil
	}
	isLeftOut := m.replacedDefault != "" && len(m.Scrolls) == 1 && !hasScroll(m.AllScrolls(), m.replacedDefault)
	if usesItsScroll && isLeftOut {
		notes = append(notes, fmt.Sprintf("the scroll %s of the group %s replaces %s of the group all. To get both, name them in scrolls = [ … ] instead.",
			m.Scrolls[0], m.replacedBy, m.replacedDefault))
	}
	return append(notes, inv.variableNotes(m)...)
}

// variableNotes names each variable to which two of the host's groups give different values, unless the host sets it itself.
// The group all only has defaults. No note shows a value, which may be a secret.
func (inv *Inventory) variableNotes(m *Member) (notes []string) {
	groups := slices.DeleteFunc(slices.Clone(m.vars), func(s varSource) bool { return s.group == "" })
	if len(groups) < 2 {
		return nil
	}
	setBy, last, differs := map[string][]string{}, map[string]cty.Value{}, map[string]bool{}
	for _, source := range groups {
		for name, value := range inv.valuesOf(source) {
			if earlier, isSet := last[name]; isSet && !earlier.RawEquals(value) {
				differs[name] = true
			}
			setBy[name], last[name] = append(setBy[name], source.group), value
		}
	}
	own := inv.valuesOf(m.vars[len(m.vars)-1])
	for _, name := range slices.Sorted(maps.Keys(differs)) {
		if _, isOwn := own[name]; !isOwn {
			others, winner := setBy[name][:len(setBy[name])-1], setBy[name][len(setBy[name])-1]
			notes = append(notes, fmt.Sprintf("the groups %s and %s give the variable %s different values, and that of %[2]s wins. "+
				"Only scrolls add up, and values do not: set the variable in the host's block.", strings.Join(others, ", "), winner, name))
		}
	}
	return notes
}

// valuesOf returns the values of a block's vars and of its unencrypted var_files, without marks.
func (inv *Inventory) valuesOf(source varSource) map[string]cty.Value {
	all := map[string]cty.Value{}
	for name, g := range source.values {
		all[name], _ = g.value.UnmarkDeep()
	}
	for _, file := range source.files {
		read, _ := inv.varFileCache.LoadOrStore(file, sync.OnceValue(func() map[string]cty.Value { return plainValues(file) }))
		maps.Copy(all, read.(func() map[string]cty.Value)())
	}
	return all
}

// plainValues returns the values in a file of variables. It returns none for an encrypted file, and for a broken one,
// which the load of a scroll reports.
func plainValues(file string) map[string]cty.Value {
	r := newLoader(Options{}).variables
	src, _, err := r.files.readVariables(file)
	if err != nil {
		return nil
	}
	attrs, _ := r.parseVarFile(file, src, true) // there are no attributes after an error
	values := map[string]cty.Value{}
	for _, attr := range attrs {
		if value, diags := attr.Expr.Value(nil); !diags.HasErrors() {
			values[attr.Name] = value
		}
	}
	return values
}

// hasListedScrolls reports whether the scroll is loaded for a host with "scrolls", which all get --var and --var-file.
func (r *variableReader) hasListedScrolls() bool {
	return r.opts.Member != nil && len(r.opts.Member.ListedScrolls) > 0
}

// isForOtherScroll reports whether a variable from the command line may be meant for another scroll of the same run.
func (r *variableReader) isForOtherScroll(name string) bool {
	if !r.hasListedScrolls() {
		return false
	}
	uses := r.inventoryUsage()
	return uses != nil && uses.MayDeclare(name)
}
