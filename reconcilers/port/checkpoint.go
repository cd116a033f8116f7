package port

import (
	"time"

	"golem/internal/phrases"
	"golem/scrolls"
)

// A DataSet is the data that a glyph's argument `checkpoint` names.
type DataSet struct {
	Key   scrolls.Key
	Items []DataItem
	// Except has the paths inside the items that the argument leaves out.
	Except []DataItem
	// Declared has the files inside the items that golem writes. They belong to the code, and not to the data.
	Declared []string
	// Outside names the glyph's other data, for the plan of a rollback.
	Outside []string
	// Mounts has the paths that the glyph's containers mount. No copy may lie there, and golem follows no link out of them.
	Mounts []string
	// Services has the units, and the projects as "compose:NAME", that stop while golem copies or moves the files.
	Services []string
	// FoundNothing is true if the argument only has places to search, and they hold no data.
	FoundNothing bool
	// IsTakenInStep is true if the kind calls World.Checkpoint in the middle of its step, and then starts the services itself.
	IsTakenInStep bool
}

// A DataItem is a path or a database.
type DataItem struct {
	Name     string      `json:"name"` // for people, like "volume db"
	Path     string      `json:"path,omitempty"`
	Database scrolls.Key `json:"database,omitempty"`
}

// A CheckpointChange is the plan's entry for a checkpoint that the run takes or restores.
type CheckpointChange struct {
	Key    scrolls.Key `json:"key"`
	Leaf   string      `json:"leaf"`
	Action string      `json:"action"` // CheckpointTake or CheckpointRestore
	// Data is empty if only the run can tell where the data is.
	Data  []SizedData `json:"data"`
	Stays []string    `json:"stays"` // the data outside the checkpoint
	Stops []string    `json:"stops"` // the running units and projects that stop meanwhile

	// Only a restore has the other fields.
	ID       string    `json:"id,omitempty"`
	Revision int       `json:"revision,omitempty"`
	TakenAt  time.Time `json:"taken_at,omitzero"`
	// KeptAs is the value of --data-from that brings the present data back.
	KeptAs int `json:"kept_as,omitempty"`
}

// The values of CheckpointChange.Action.
const (
	CheckpointTake    = "take"
	CheckpointRestore = "restore"
)

// A SizedData is one item of a checkpoint. Bytes is -1 if the item does not exist.
type SizedData struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

// DescribeData lists items with their sizes, like "volume db (193 MB) and ./config (2 kB)".
func DescribeData(all []SizedData) string {
	var texts []string
	for _, one := range all {
		size := "not there yet"
		if one.Bytes >= 0 {
			size = phrases.BytesText(one.Bytes)
		}
		texts = append(texts, one.Name+" ("+size+")")
	}
	return phrases.AndList(texts)
}
