package port

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/scrolls"
	"golem/state"
)

// This file lets a kind ask which packages and home directories the run will add, without importing the kinds that manage them.

// A PackageManager reports the packages that the plan so far installs. A resource is a package's name in the journal.
type PackageManager interface {
	// KeyOf returns the key of a glyph that declares a package.
	KeyOf(resource string) scrolls.Key
	// IsInstalled reports whether a package is installed after the changes planned so far.
	IsInstalled(ctx context.Context, w *World, resource string) (bool, error)
	// Pending lists, sorted, the packages that the plan so far installs and that the host lacks.
	Pending(w *World) []string
	// MayBring returns text for a message: the glyphs whose packages this run installs and that may ship the file, or "".
	// If onlyAlike is true, a package's name must resemble a part of the path, like nginx for /etc/nginx.
	MayBring(w *World, file string, onlyAlike bool) string
	// MayMake names, for messages, the packages declared before g that may create a user or group; "" for none.
	MayMake(w *World, g *scrolls.Glyph, account string) string
	// FilesBefore yields each package that golem installed, with the state of its configuration paths before the installation.
	FilesBefore(w *World) iter.Seq2[string, []replace.PathNode]
	// MakerOf returns the package that golem installed and that created an account, like "user app"; "" for none.
	MakerOf(w *World, account string) (string, error)
}

// A HomeMaker reports the home directories that golem created for users.
type HomeMaker interface {
	// SkeletonFiles lists the files that golem copied into the home of a record's user.
	SkeletonFiles(w *World, user *state.Record) []string
	// HasMadeHome reports whether, after the changes planned so far, a user exists with a home that golem created.
	HasMadeHome(w *World, user string) (bool, error)
	// MadeHomeBefore returns the home that golem had created for the user that t changes; "" if there is no such home or user.
	MadeHomeBefore(t *Turn) string
}

// A manager is a PackageManager with the name of its resource type in the journal, like "package".
type manager struct {
	PackageManager
	sort string
}

func managers() (all []manager) {
	for _, t := range Types() {
		if t.Packages != nil {
			all = append(all, manager{t.Packages, t.Name})
		}
	}
	return all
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
	for _, m := range managers() {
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
	return slices.ContainsFunc(managers(), func(m manager) bool { return w.InForce(m.KeyOf(name)) != nil })
}

// IsPackageWanted is like Declared, but reports false for a package that is declared absent.
func IsPackageWanted(w *World, name string) bool {
	return slices.ContainsFunc(managers(), func(m manager) bool {
		g := w.InForce(m.KeyOf(name))
		return g != nil && !Absent(g.Attrs)
	})
}

// HasPackage reports whether a package is installed after the changes planned so far. It fails only if every package manager
// fails, because a host usually has only one of them.
func HasPackage(ctx context.Context, w *World, name string) (bool, error) {
	var failures []error
	for _, m := range managers() {
		there, err := m.IsInstalled(ctx, w, name)
		if err != nil {
			failures = append(failures, err)
		} else if there {
			return true, nil
		}
	}
	if len(failures) > 0 && len(failures) == len(managers()) {
		return false, failures[0]
	}
	return false, nil
}

// PackagesThatMayBring finds packages that the run will install and that may contain the given file. It returns their glyphs as text
// for a message, or "". With onlyAlike, a package's name must resemble a part of the file's path.
func PackagesThatMayBring(w *World, file string, onlyAlike bool) string {
	for _, m := range managers() {
		if who := m.MayBring(w, file, onlyAlike); who != "" {
			return who
		}
	}
	return ""
}

// PackagesThatMayMake finds packages whose installation may create the given user or group. It considers only packages that precede g
// in the scroll, and returns a phrase for a message, like "comes with package:nginx", or "".
func PackagesThatMayMake(w *World, g *scrolls.Glyph, account string) string {
	for _, m := range managers() {
		if who := m.MayMake(w, g, account); who != "" {
			return who
		}
	}
	return ""
}

// PackageThatMade returns the package that golem installed and that created an account, or "".
func PackageThatMade(w *World, account string) (string, error) {
	for _, m := range managers() {
		if name, err := m.MakerOf(w, account); name != "" || err != nil {
			return name, err
		}
	}
	return "", nil
}

// FilesBeforePackages yields each package that golem installed, with the earlier state of its configuration files.
func FilesBeforePackages(w *World) iter.Seq2[string, []replace.PathNode] {
	return func(yield func(string, []replace.PathNode) bool) {
		for _, m := range managers() {
			for name, files := range m.FilesBefore(w) {
				if !yield(name, files) {
					return
				}
			}
		}
	}
}

// Homes returns the reconciler that creates home directories.
func Homes() HomeMaker { return cmp.Or[HomeMaker](TypeOf(UserSort).Homes, noHomes{}) }

type noHomes struct{}

func (noHomes) SkeletonFiles(*World, *state.Record) []string { return nil }
func (noHomes) HasMadeHome(*World, string) (bool, error)     { return false, nil }
func (noHomes) MadeHomeBefore(*Turn) string                  { return "" }
