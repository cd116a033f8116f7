// This program proves that released types still work as they did, now that they are aliases of internal types. apidiff
// reports such a type as changed, and every signature that has it. check accepts that for each name in an "accept" line,
// if this program compiles. So use every released field and method of the name here, with its exact type.
// A new baseline has the alias itself: its "accept" line then becomes an "alias" line, which excuses no further change.
package main

import (
	"context"
	"time"

	"golem/reconcilers"
	"golem/reconcilers/capture"
	"golem/reconcilers/command"
	"golem/reconcilers/host"
	"golem/reconcilers/packages"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// field compiles only if a field has exactly the type T.
func field[T any](*T) {}

// keyed compiles only if a type can still be compared and be a map's key.
func keyed[T comparable]() {}

// alias: reconcilers/packages.State
func _(s packages.State) {
	keyed[packages.State]()
	_ = packages.State(struct {
		Status, Triple, Version string
		Auto, Hold              bool
	}{})
	var _ interface {
		Installed() bool
		Print() string
		Same(any) bool
	} = s
}

// alias: reconcilers/packages.Relation
// alias: reconcilers/packages.Conffile
func _(r packages.Relation) {
	keyed[packages.Relation]()
	field[string](&r.Name)
	keyed[packages.Conffile]()
	_ = packages.Conffile(struct{ Path, MD5 string }{})
}

// alias: reconcilers/packages.Package
func _(p packages.Package) {
	field[packages.State](&p.State)
	field[string](&p.Name)
	field[bool](&p.Essential)
	field[string](&p.Priority)
	field[[]packages.Relation](&p.Provides)
	field[[][]packages.Relation](&p.Depends)
	field[[][]packages.Relation](&p.Recommends)
	field[[]packages.Conffile](&p.Conffiles)
	field[[]string](&p.Dropped)
	p.State = packages.State{Status: p.Status, Triple: p.Triple, Version: p.Version, Auto: p.Auto, Hold: p.Hold}
	var _ interface {
		Installed() bool
		Print() string
		Same(any) bool
	} = p
}

// alias: reconcilers/packages.Database
// alias: reconcilers/packages.Read
func _(db packages.Database) {
	field[map[string]*packages.Package](&db.Packages)
	var _ func(*packages.Database, string, string) string = (*packages.Database).Resource
	var _ func(context.Context, *port.World) (*packages.Database, error) = packages.Read
}

// alias: reconcilers/packages.AptError
func _(e *packages.AptError) {
	keyed[packages.AptError]()
	*e = packages.AptError(struct {
		Said string
		Err  error
	}{})
	var _ interface {
		error
		Unwrap() error
		Diagnose() (string, []host.Diagnostic)
	} = e
}

// alias: reconcilers/packages.LockedError
// alias: reconcilers/packages.NotRootError
func _(locked *packages.LockedError, notRoot *packages.NotRootError) {
	keyed[packages.LockedError]()
	*locked = packages.LockedError(struct {
		Path    string
		PID     int
		Command string
	}{})
	*notRoot = packages.NotRootError(struct{}{})
	_ = []interface {
		error
		Hint() string
	}{locked, notRoot}
}

// alias: reconcilers.AptError
// alias: reconcilers.DpkgLockedError
func _(failed *reconcilers.AptError, locked *reconcilers.DpkgLockedError) {
	field[packages.AptError](failed)
	field[packages.LockedError](locked)
}

// alias: reconcilers/packages.NewSource
// alias: reconcilers/packages.Preview
func _() {
	_ = packages.NewSource(struct{ Name, Text, KeyFile, Key string }{})
	var _ func(context.Context, *port.World, []packages.NewSource) error = packages.Preview
}

// alias: reconcilers/capture.PackageChange
// alias: reconcilers/capture.Outcome.Versions
// alias: reconcilers/command.Held.Packages
func _(out capture.Outcome, held command.Held) {
	_ = capture.PackageChange(struct{ Name, From, To string }{})
	field[[]capture.PackageChange](&out.Versions)
	field[[]capture.PackageChange](&held.Packages)
}

// accept: reconcilers.Checkpoint
// accept: reconcilers.ExpiredCheckpoints
func _(c *reconcilers.Checkpoint) {
	_ = []*string{&c.ID, &c.Scroll, &c.Leaf, &c.Version}
	field[scrolls.Key](&c.Key)
	field[int](&c.Revision)
	field[int](&c.RestoredBy)
	_ = []*time.Time{&c.RunStarted, &c.TakenAt, &c.RestoreStarted}
	_ = []*bool{&c.IsDisplaced, &c.IsWhole}
	_ = []*[]string{&c.Stays, &c.Services, &c.Mounts}
	part := &c.Parts[0]
	field[port.DataItem](&part.DataItem)
	field[int64](&part.Bytes)
	_ = []*[]string{&part.Except, &part.Dirs}
	_ = []*string{&part.Home, &part.Work}
	var _ interface {
		Code() int
		Data() []port.SizedData
		HasFiles() bool
	} = c
	var _ func([]*reconcilers.Checkpoint, func(*reconcilers.Checkpoint) bool) []*reconcilers.Checkpoint = reconcilers.ExpiredCheckpoints
}

func main() {}
