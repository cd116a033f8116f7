package checkpoint

import (
	"context"
	"errors"
	"path"
	"strconv"
	"time"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Checkpoint is a copy of one glyph's data. It is stored as JSON, so the tags must not change.
type Checkpoint struct {
	ID     string      `json:"id"`
	Scroll string      `json:"scroll"`
	Leaf   string      `json:"leaf"`
	Key    scrolls.Key `json:"key"`
	// Revision is the run that made the checkpoint. The data belongs to the code of the revision before it.
	Revision int `json:"revision"`
	// RunStarted identifies that run, since a restored journal uses numbers and ids again. It is zero if golem 1.4.0 ran.
	RunStarted time.Time `json:"run_started,omitzero"`
	TakenAt    time.Time `json:"taken_at"`
	// Version is the version of the package that the data belongs to. Only the checkpoints of upgrades have it.
	Version string `json:"version,omitempty"`
	// IsDisplaced marks the data that a rollback has replaced. Such a checkpoint never expires.
	IsDisplaced bool `json:"displaced,omitempty"`
	// RestoredBy is the newest revision that has restored the checkpoint, or 0. RestoreStarted identifies its run.
	RestoredBy     int       `json:"restored_by,omitempty"`
	RestoreStarted time.Time `json:"restore_started,omitzero"`
	// IsWhole is false while golem writes or deletes the checkpoint.
	IsWhole bool `json:"whole"`

	Parts    []Part   `json:"parts"`
	Stays    []string `json:"stays,omitempty"` // the names of the glyph's other data
	Services []string `json:"services,omitempty"`
	Mounts   []string `json:"mounts,omitempty"`
}

// A Part is one path or database of a checkpoint. A part without a name is a journal of the SQLite file before it.
type Part struct {
	port.DataItem
	Bytes  int64    `json:"bytes"` // absent if there was no such data
	Except []string `json:"except,omitempty"`
	// Dirs has golem's directories. The copy lacks those without data, and a move removes none.
	Dirs []string `json:"dirs,omitempty"`
	// Home has the copy. Work is on the data's own file system, and has the files during a move. Usually they are the same.
	Home string `json:"home"`
	Work string `json:"work"`
}

const absent = -1

// copyOf returns the path of a part's copy. For a database, that is a directory with the dump.
func (c *Checkpoint) copyOf(i int) string { return path.Join(c.Parts[i].Home, c.ID, strconv.Itoa(i)) }

// Code returns the revision whose code belongs to the data. It is 0 if the scroll's first run made the checkpoint.
func (c *Checkpoint) Code() int { return c.Revision - 1 }

// Data lists the checkpoint's items with their sizes.
func (c *Checkpoint) Data() []port.SizedData {
	all := []port.SizedData{}
	for _, p := range c.Parts {
		if p.Name != "" {
			all = append(all, port.SizedData{Name: p.Name, Bytes: p.Bytes})
		} else if p.Bytes > 0 {
			all[len(all)-1].Bytes += p.Bytes
		}
	}
	return all
}

// HasFiles reports whether the checkpoint has a path, and not only databases.
func (c *Checkpoint) HasFiles() bool {
	for _, p := range c.Parts {
		if p.Path != "" {
			return true
		}
	}
	return false
}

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
