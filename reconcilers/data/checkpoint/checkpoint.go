package checkpoint

import (
	"context"
	"errors"
	"path"
	"strconv"

	"golem/reconcilers/data/history"
	"golem/scrolls"
)

// Package datahistory has these types, so that the engine can judge checkpoints without the kinds.
type (
	// A Checkpoint is a copy of one glyph's data.
	Checkpoint = history.Checkpoint
	// A Part is one path or database of a checkpoint.
	Part = history.Part
	// A Disk is a file system that has copies of a checkpoint.
	Disk = history.Disk
)

// absent is the Part.Bytes of data that did not exist.
const absent = -1

// copyOf returns the path of a part's copy. For a database, that is a directory with the dump.
func copyOf(c *Checkpoint, i int) string { return path.Join(c.Parts[i].Home, c.ID, strconv.Itoa(i)) }

// Services stops, holds and starts the programs that use some data. A name is a unit, a UserUnit, or a project as "compose:NAME".
// The other strings are opaque, and a recovery gets them from the disk.
type Services interface {
	// Running returns the running units and containers that stop with some names.
	Running(ctx context.Context, names []string) ([]string, error)
	// Stop may return a KilledError.
	Stop(ctx context.Context, running []string) error
	// Start skips the units and containers that are gone.
	Start(ctx context.Context, stopped []string) error
	// Holds returns the changes that keep the named and the stopped services from starting by themselves.
	Holds(ctx context.Context, names, stopped []string) ([]string, error)
	// Hold makes those changes durably. Permit lets golem start the held services, until the next boot. Release ends the holds.
	Hold(ctx context.Context, holds []string) error
	Permit(holds []string) error
	Release(ctx context.Context, holds []string) error
}

// Databases dumps and loads the databases of this host. Each dump has a directory of its own.
type Databases interface {
	// Size returns -1 if no server has the database.
	Size(ctx context.Context, key scrolls.Key) (int64, error)
	// Dump returns sentences about the dump's limits.
	Dump(ctx context.Context, key scrolls.Key, dir string) (notes []string, err error)
	// Stage loads a dump beside the database, and Discard drops that copy.
	Stage(ctx context.Context, key scrolls.Key, dir string) error
	Discard(ctx context.Context, key scrolls.Key, dir string) error
	// Swap puts the staged copy in the database's place, and dumps the present data to keepIn. It can be repeated.
	Swap(ctx context.Context, key scrolls.Key, dir, keepIn string) (notes []string, err error)
}

// ErrUnchanged is in the error of a Swap that has left the present data in place.
var ErrUnchanged = errors.New("the database is as it was")
