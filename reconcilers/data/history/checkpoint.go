package history

import (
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
	Bytes  int64    `json:"bytes"` // -1 if there was no such data
	Except []string `json:"except,omitempty"`
	// Dirs has golem's directories. The copy lacks those without data, and a move removes none.
	Dirs []string `json:"dirs,omitempty"`
	// Home has the copy. Work is on the data's own file system, and has the files during a move. Usually they are the same.
	Home string `json:"home"`
	Work string `json:"work"`
}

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

// A Disk is a file system that has copies of a checkpoint. Used is the size of those copies.
type Disk struct {
	Device           uint64
	Size, Free, Used int64
}

// A Store lists and deletes a host's checkpoints. checkpoint.StoreOn returns one.
type Store interface {
	// List returns the whole checkpoints, oldest first.
	List() ([]*Checkpoint, error)
	Delete(c *Checkpoint) error
	// DisksOf returns the file systems of a checkpoint's copies.
	DisksOf(c *Checkpoint) ([]Disk, error)
	// InTheWayOf returns those of some checkpoints whose room a failed work needs.
	InTheWayOf(failure error, extras []*Checkpoint) ([]*Checkpoint, error)
}
