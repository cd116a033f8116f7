package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A Rollout holds a host's ordering and hooks for a run on many hosts.
type Rollout struct {
	// Needs lists the groups whose hosts must finish first, including indirect dependencies.
	Needs []string
	// Before and After are the commands that drain the host and bring it back, in the order in which they run.
	Before, After [][]string
	// DrainGroups lists the host's groups that have a before command.
	DrainGroups []string
	// Dir is the directory that the commands run in.
	Dir string
}

// rolloutArguments are the Rollout settings of one block. An empty, non-nil command explicitly means "no command".
type rolloutArguments struct {
	needs         []string
	needsAt       hcl.Range
	before, after []string
}

// readCommand reads a before or after command as an argument list.
func (r *inventoryReader) readCommand(attr *hclsyntax.Attribute, value cty.Value) []string {
	switch {
	case value.Type() == cty.String:
		r.log.fail("Wrong type of value", fmt.Sprintf(`%q is a list of words, like ["./drain.sh", "web"]. For a line of the shell, write ["sh", "-c", "…"].`,
			attr.Name), attr.Expr.Range())
	case value.ContainsMarked():
		r.log.fail("Value is sensitive", fmt.Sprintf("The plan shows %q. Let the command read its secret from a file.", attr.Name), attr.Expr.Range())
	default:
		return append([]string{}, r.readStrings(attr, value, cty.List(cty.String))...)
	}
	return nil
}

// checkNeeds rejects a group whose needs name "all" or an unknown group, or form a cycle.
func (r *inventoryReader) checkNeeds(groups map[string]*inventoryBlock) {
	var circled []string
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		b := groups[name]
		for _, needed := range b.needs {
			if needed == "all" {
				r.log.fail("Group is not valid", `Every host is in "all". Name the groups that come first.`, b.needsAt)
			} else if !slices.Contains(r.inv.Groups, needed) {
				r.log.fail("Unknown group", fmt.Sprintf("No host is in a group %q, and no block declares it.%s", needed, didYouMean(needed, r.inv.Groups)), b.needsAt)
			}
		}
		all := transitiveNeeds([]string{name}, groups)
		if !slices.Contains(all, name) || slices.Contains(circled, name) {
			continue
		}
		circle := slices.DeleteFunc(all, func(g string) bool { return !slices.Contains(transitiveNeeds([]string{g}, groups), name) })
		circled = append(circled, circle...)
		r.log.fail("Groups need each other", fmt.Sprintf("None of these groups can be done first: %s. Remove one of their needs.",
			strings.Join(circle, ", ")), b.needsAt)
	}
}

// transitiveNeeds returns the sorted names of all groups that the named groups need, directly or indirectly.
func transitiveNeeds(names []string, groups map[string]*inventoryBlock) []string {
	found := map[string]bool{}
	for open := slices.Clone(names); len(open) > 0; open = open[1:] {
		if groups[open[0]] == nil {
			continue
		}
		for _, needed := range groups[open[0]].needs {
			if !found[needed] {
				found[needed], open = true, append(open, needed)
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// rolloutOf merges the rollout settings of a host and its groups. The host's own commands replace those of the groups.
func rolloutOf(own *inventoryBlock, groups map[string]*inventoryBlock, dir string) Rollout {
	names := append([]string{"all"}, own.groups...)
	commands := func(of func(*inventoryBlock) []string) (all [][]string) {
		blocks := []*inventoryBlock{own}
		if of(own) == nil {
			for _, name := range names {
				blocks = append(blocks, groups[name])
			}
		}
		for _, b := range blocks {
			if b == nil || len(of(b)) == 0 {
				continue
			}
			if !slices.ContainsFunc(all, func(words []string) bool { return slices.Equal(words, of(b)) }) {
				all = append(all, of(b))
			}
		}
		return all
	}
	r := Rollout{
		Needs: transitiveNeeds(names, groups), Dir: dir,
		Before: commands(func(b *inventoryBlock) []string { return b.before }),
		After:  commands(func(b *inventoryBlock) []string { return b.after }),
	}
	slices.Reverse(r.After)
	for _, name := range names {
		hasBefore := groups[name] != nil && len(groups[name].before) > 0
		if hasBefore && !slices.Contains(r.DrainGroups, name) {
			r.DrainGroups = append(r.DrainGroups, name)
		}
	}
	return r
}
