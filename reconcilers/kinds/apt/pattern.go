package apt

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// A name with "*" expands to one absent glyph for each matching package (docs/design/packages.md).

func isPattern(a scrolls.Attrs) bool { return strings.Contains(argumentsOf(a).name, "*") }

// checkNameOrPattern validates a glyph's name argument.
func checkNameOrPattern(a scrolls.Attrs) []scrolls.Problem {
	name := argumentsOf(a).name
	if !isPattern(a) {
		return CheckName(name)
	}
	problem := scrolls.Problem{Attr: "name", Summary: "Not a package's name"}
	switch own, _, _ := strings.Cut(name, ":"); {
	case !port.Absent(a):
		problem.Detail = fmt.Sprintf("%q is a pattern. Name each package to install, or write ensure = \"absent\" to remove all that match.", name)
	case len(strings.Trim(own, "*-")) < 2:
		problem.Detail = fmt.Sprintf("%q matches nearly every package. Perhaps a variable in it is empty.", name)
	case len(CheckName(strings.ReplaceAll(name, "*", "x"))) > 0:
		problem.Detail = fmt.Sprintf("%q is no pattern of packages. It has the characters of a name, and \"*\" for any text, like \"php7.4-*\".", name)
	default:
		return nil
	}
	return []scrolls.Problem{problem}
}

// matches reports whether a package matches a pattern. A pattern without an architecture matches all architectures.
func matches(db *dpkg.Database, pattern, resource string) bool {
	name, arch := db.Split(resource)
	if strings.Contains(pattern, ":") {
		name += ":" + arch
	}
	ok, _ := path.Match(pattern, name) // the star is the pattern's only special character
	return ok
}

// Expand is a part of the port.ResourceType. A pattern matches installed packages, and also those that the scroll has already
// removed, which would otherwise be reinstalled. With purge = true, it also matches removed packages that left configuration.
func (Reconciler) Expand(ctx context.Context, w *port.World, g *scrolls.Glyph, applied []*scrolls.Glyph) ([]scrolls.Attrs, bool, error) {
	if !isPattern(g.Attrs) || !w.Host.Booted || rpm.Manages(w.Host) { // Locate refuses such a host
		return nil, false, nil
	}
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return nil, false, err
	}
	names := map[string]string{} // by resource
	for _, resource := range db.Installed() {
		names[resource] = resource
	}
	mode := argumentsOf(g.Attrs).purge
	for resource, p := range db.Packages {
		if mode == purge.Always && p.Status == dpkg.ConfigFiles {
			names[resource] = resource
		}
	}
	for _, old := range applied {
		if old.Kind == KindName && isAbsent(old) {
			names[namedBy(db, old)] = argumentsOf(old.Attrs).name
		}
	}
	var all []scrolls.Attrs
	pattern := argumentsOf(g.Attrs).name
	for _, resource := range slices.Sorted(maps.Keys(names)) {
		if matches(db, pattern, resource) {
			one := maps.Clone(g.Attrs)
			one["name"] = names[resource]
			all = append(all, one)
		}
	}
	return all, true, nil
}
