// Package programs decides what a plan does about a program that a glyph needs and the host lacks (docs/design/plans.md).
//
// A kind describes the program as a MissingError, and passes that to Await in its Prepare. Await accepts the glyph if a
// planned package brings the program, warns if another earlier change may, and otherwise stops the glyph's leaf.
package programs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/modulesteps"
	"golem/reconcilers/port"
)

// A MissingError reports that the host lacks a program.
type MissingError struct {
	// Program is a name or an absolute path.
	Program string
	// Packages has the package to declare, followed by patterns for the others that ship the program. It is empty if
	// golem does not know them.
	Packages []string
	// Err is the kind's own message, with its advice.
	Err error

	isForRPM bool // see On
}

func (e *MissingError) Error() string { return e.Err.Error() }

func (e *MissingError) Unwrap() error { return e.Err }

// Missing returns a MissingError with a kind's own message, and the packages that are known to ship the program.
func Missing(program string, err error) *MissingError {
	return &MissingError{Program: program, Packages: PackagesOf(program), Err: err}
}

// NotFound returns a MissingError with the usual message. attr is the argument that names the program, or "".
func NotFound(attr, program string) *MissingError {
	e := Missing(program, notFound(attr, program))
	switch {
	case len(e.Packages) > 0:
		e.Err = phrases.WrapWithHint(e.Err, e.advice())
	case program == modulesteps.FirewallProgram:
		e.Err = phrases.WrapWithHint(e.Err, "this needs the module firewall: put its block above this one, or into an earlier scroll")
	}
	return e
}

func notFound(attr, program string) error {
	return &port.AttrError{Attr: attr, Summary: "Program not found", Err: fmt.Errorf(
		"nothing on this host is the program %s, and no earlier glyph of this run can bring it", host.CommandText([]string{program}))}
}

func (e *MissingError) advice() string { return "declare " + e.block() + " {} above this glyph" }

// Require looks for a program that t will run, and calls Await if the host lacks it. It does nothing during an apply,
// where the attempt to run the program tells.
func Require(w *port.World, t *port.Turn, attr, program string) error {
	if w.Applying || !Lacks(w, program) {
		return nil
	}
	return Await(w, t, NotFound(attr, program))
}

// Lacks reports whether the host certainly has no such program. It returns false for a file tree, and if a test fakes
// the host's commands.
func Lacks(w *port.World, program string) bool {
	if !w.Host.Booted || w.Host.Exec != nil {
		return false
	}
	return !slices.ContainsFunc(placesOf(program), func(file string) bool {
		_, err := os.Stat(file)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// usualDirs are the directories in which systemd, and root's shell, look for programs.
var usualDirs = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// placesOf returns the paths at which a program would be found.
func placesOf(program string) []string {
	if path.IsAbs(program) {
		return []string{program}
	}
	var all []string
	for _, dir := range slices.Concat(usualDirs, filepath.SplitList(os.Getenv("PATH"))) {
		all = append(all, path.Join(dir, program))
	}
	return all
}

// Await returns nil if the run may bring a missing program before t, and adds a warning to t unless that is certain.
// Otherwise it returns an error that stops only t's leaf. During an apply, it returns the kind's error.
func Await(w *port.World, t *port.Turn, e *MissingError) error {
	e = e.On(w.Host)
	if w.Applying {
		return e.Err
	}
	if e.comesWithPackage(w) {
		return nil
	}
	sources := e.possibleSources(w, t)
	if len(sources) == 0 {
		return &port.UnavailableError{Err: e.withAdviceOnOrder(w)}
	}
	if len(e.Packages) == 0 {
		return nil // without a package to name, every command that follows its installer would get a warning
	}
	warned := port.Remember(w, "missing programs", func() map[[2]string]bool { return map[[2]string]bool{} })
	if id := [2]string{t.Leaf, e.Packages[0]}; !warned[id] {
		warned[id] = true
		t.Warnings = append(t.Warnings, port.Warning{Message: fmt.Sprintf(
			"%s is not installed. Unless it comes with %s, %s.", e.Program, port.SomeNames(sources), e.advice())})
	}
	return nil
}

// withAdviceOnOrder returns the kind's error. If a scroll declares the package already, it replaces the hint to do that.
func (e *MissingError) withAdviceOnOrder(w *port.World) error {
	if len(e.Packages) == 0 || !port.IsPackageDeclared(w, e.Packages[0]) {
		return e.Err
	}
	return phrases.WrapWithHint(e.Err, e.block()+" is declared, but this run does not install it before this glyph")
}
