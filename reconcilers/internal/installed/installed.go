// Package installed lets a kind ask which packages and home directories the run will add, without importing the kinds
// that manage them.
//
// It forwards each call to the reconcilers that implement port.PackageManager or port.HomeMaker. A second package manager
// only has to implement that hook and be listed in reconcilers/list.go.
package installed

import (
	"context"
	"iter"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

// A manager is a PackageManager with the name of its resource type in the journal, like "package".
type manager struct {
	port.PackageManager
	sort string
}

var (
	managers []manager
	homes    port.HomeMaker = noHomes{}
)

// Use registers the reconcilers to query. Package reconcilers calls it once, from init. Until then, all results are empty.
func Use(list []port.Reconciler) {
	managers, homes = nil, noHomes{}
	for _, rec := range list {
		if m, ok := rec.(port.PackageManager); ok {
			managers = append(managers, manager{m, rec.Sort()})
		}
		if h, ok := rec.(port.HomeMaker); ok {
			homes = h
		}
	}
}

// A Package is a package that the run installs.
type Package struct {
	Name string
	// Key identifies the glyph that declares the package. It is "" for a dependency.
	Key scrolls.Key
}

// Pending lists the packages that the plan so far installs and that the host lacks.
func Pending(w *port.World) []Package {
	var all []Package
	for _, m := range managers {
		for _, name := range m.Pending(w) {
			p := Package{Name: name}
			if w.Needed(host.RecordKey(m.sort, name)) {
				p.Key = m.KeyOf(name)
			}
			all = append(all, p)
		}
	}
	return all
}

// Declared reports whether any scroll on the host still declares a package after the run.
func Declared(w *port.World, name string) bool {
	return slices.ContainsFunc(managers, func(m manager) bool { return w.InForce(m.KeyOf(name)) != nil })
}

// DeclaredPresent is like Declared, but reports false for a package that is declared absent.
func DeclaredPresent(w *port.World, name string) bool {
	return slices.ContainsFunc(managers, func(m manager) bool {
		g := w.InForce(m.KeyOf(name))
		return g != nil && !port.Absent(g.Attrs)
	})
}

// Has reports whether a package is installed after the changes planned so far. It fails only if every package manager
// fails, because a host usually has only one of them.
func Has(ctx context.Context, w *port.World, name string) (bool, error) {
	var failures []error
	for _, m := range managers {
		there, err := m.IsInstalled(ctx, w, name)
		if err != nil {
			failures = append(failures, err)
		} else if there {
			return true, nil
		}
	}
	if len(failures) > 0 && len(failures) == len(managers) {
		return false, failures[0]
	}
	return false, nil
}

// MayBring finds packages that the run will install and that may contain the given file. It returns their glyphs as text
// for a message, or "". With onlyAlike, a package's name must resemble a part of the file's path.
func MayBring(w *port.World, file string, onlyAlike bool) string {
	for _, m := range managers {
		if who := m.MayBring(w, file, onlyAlike); who != "" {
			return who
		}
	}
	return ""
}

// MayMake finds packages whose installation may create the given user or group. It considers only packages that precede g
// in the scroll, and returns a phrase for a message, like "comes with package:nginx", or "".
func MayMake(w *port.World, g *scrolls.Glyph, account string) string {
	for _, m := range managers {
		if who := m.MayMake(w, g, account); who != "" {
			return who
		}
	}
	return ""
}

// MakerOf returns the package that golem installed and that created an account, or "".
func MakerOf(w *port.World, account string) (string, error) {
	for _, m := range managers {
		if maker, ok := m.PackageManager.(port.AccountMaker); ok {
			if name, err := maker.MakerOf(w, account); name != "" || err != nil {
				return name, err
			}
		}
	}
	return "", nil
}

// FilesBefore yields each package that golem installed, with the earlier state of its configuration files.
func FilesBefore(w *port.World) iter.Seq2[string, []swap.PathNode] {
	return func(yield func(string, []swap.PathNode) bool) {
		for _, m := range managers {
			for name, files := range m.FilesBefore(w) {
				if !yield(name, files) {
					return
				}
			}
		}
	}
}

// Homes returns the reconciler that creates home directories.
func Homes() port.HomeMaker { return homes }

type noHomes struct{}

var _ port.HomeMaker = noHomes{}

func (noHomes) SkeletonFiles(*port.World, *state.Record) []string { return nil }
func (noHomes) HasMadeHome(*port.World, string) (bool, error)     { return false, nil }
func (noHomes) MadeHomeBefore(*port.Turn) string                  { return "" }
