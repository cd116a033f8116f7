package port

import (
	"context"
	"iter"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/scrolls"
	"golem/state"
)

// This file lets a kind ask which packages and home directories the run will add, without importing the kinds
// that manage them.
//
// It forwards each call to the reconcilers that implement PackageManager or HomeMaker. A second package manager
// only has to implement that hook and be listed in reconcilers/list.go.

// A manager is a PackageManager with the name of its resource type in the journal, like "package".
type manager struct {
	PackageManager
	sort string
}

var (
	managers []manager
	homes    HomeMaker = noHomes{}
)

// UseProviders registers the reconcilers to query. Package reconcilers calls it once, from init. Until then, all results are empty.
func UseProviders(list []Reconciler) {
	managers, homes = nil, noHomes{}
	for _, rec := range list {
		if m, ok := rec.(PackageManager); ok {
			managers = append(managers, manager{m, rec.Sort()})
		}
		if h, ok := rec.(HomeMaker); ok {
			homes = h
		}
	}
}

// A PendingPackage is a package that the run installs.
type PendingPackage struct {
	Name string
	// Key identifies the glyph that declares the package. It is "" for a dependency.
	Key scrolls.Key
}

// PendingPackages lists the packages that the plan so far installs and that the host lacks.
func PendingPackages(w *World) []PendingPackage {
	var all []PendingPackage
	for _, m := range managers {
		for _, name := range m.Pending(w) {
			p := PendingPackage{Name: name}
			if w.Needed(host.RecordKey(m.sort, name)) {
				p.Key = m.KeyOf(name)
			}
			all = append(all, p)
		}
	}
	return all
}

// IsPackageDeclared reports whether any scroll on the host still declares a package after the run.
func IsPackageDeclared(w *World, name string) bool {
	return slices.ContainsFunc(managers, func(m manager) bool { return w.InForce(m.KeyOf(name)) != nil })
}

// IsPackageWanted is like Declared, but reports false for a package that is declared absent.
func IsPackageWanted(w *World, name string) bool {
	return slices.ContainsFunc(managers, func(m manager) bool {
		g := w.InForce(m.KeyOf(name))
		return g != nil && !Absent(g.Attrs)
	})
}

// HasPackage reports whether a package is installed after the changes planned so far. It fails only if every package manager
// fails, because a host usually has only one of them.
func HasPackage(ctx context.Context, w *World, name string) (bool, error) {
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

// PackagesThatMayBring finds packages that the run will install and that may contain the given file. It returns their glyphs as text
// for a message, or "". With onlyAlike, a package's name must resemble a part of the file's path.
func PackagesThatMayBring(w *World, file string, onlyAlike bool) string {
	for _, m := range managers {
		if who := m.MayBring(w, file, onlyAlike); who != "" {
			return who
		}
	}
	return ""
}

// PackagesThatMayMake finds packages whose installation may create the given user or group. It considers only packages that precede g
// in the scroll, and returns a phrase for a message, like "comes with package:nginx", or "".
func PackagesThatMayMake(w *World, g *scrolls.Glyph, account string) string {
	for _, m := range managers {
		if who := m.MayMake(w, g, account); who != "" {
			return who
		}
	}
	return ""
}

// PackageThatMade returns the package that golem installed and that created an account, or "".
func PackageThatMade(w *World, account string) (string, error) {
	for _, m := range managers {
		if maker, ok := m.PackageManager.(AccountMaker); ok {
			if name, err := maker.MakerOf(w, account); name != "" || err != nil {
				return name, err
			}
		}
	}
	return "", nil
}

// FilesBeforePackages yields each package that golem installed, with the earlier state of its configuration files.
func FilesBeforePackages(w *World) iter.Seq2[string, []replace.PathNode] {
	return func(yield func(string, []replace.PathNode) bool) {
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
func Homes() HomeMaker { return homes }

type noHomes struct{}

var _ HomeMaker = noHomes{}

func (noHomes) SkeletonFiles(*World, *state.Record) []string { return nil }
func (noHomes) HasMadeHome(*World, string) (bool, error)     { return false, nil }
func (noHomes) MadeHomeBefore(*Turn) string                  { return "" }
