package series

import (
	"fmt"
	"maps"
	"slices"
)

// manyFiles is the number of files from which the loss of nine tenths is suspicious.
const manyFiles = 100

// A Count is the amount of data in one path or one database.
type Count struct {
	Files  int64    `json:"files,omitempty"` // all entries but directories and sockets
	Bytes  int64    `json:"bytes,omitempty"`
	Tables int      `json:"tables,omitempty"`
	Mounts []string `json:"mounts,omitempty"` // the mount points that have the files, except "/"
}

// IsEmpty reports whether there is neither a file nor a table.
func (c Count) IsEmpty() bool { return c.Files == 0 && c.Tables == 0 }

// Counts has the Count of each of an item's paths. The key for its database is the item's name.
type Counts map[string]Count

// Total adds up the files, bytes and tables.
func (c Counts) Total() (total Count) {
	for _, one := range c {
		total.Files, total.Bytes, total.Tables = total.Files+one.Files, total.Bytes+one.Bytes, total.Tables+one.Tables
	}
	return total
}

// Loss describes the data that an item has lost since its last good copy, or returns "". A path that is missing from now
// does not count, because the scroll no longer names it.
func Loss(item string, before, now Counts) string {
	if emptied := Emptied(before, now); emptied != "" {
		return emptied + " had data, and has none"
	}
	var had int64
	for _, name := range slices.Sorted(maps.Keys(now)) {
		had += before[name].Files
		for _, mount := range before[name].Mounts {
			if !slices.Contains(now[name].Mounts, mount) {
				return fmt.Sprintf("%s had files on the mount %s, which is gone or empty", item, mount)
			}
		}
	}
	if has := now.Total().Files; HasLostMost(had, has) {
		return fmt.Sprintf("%s had %d files, and has %d", item, had, has)
	}
	return ""
}

// HasLostMost reports whether nine tenths of many files are gone.
func HasLostMost(had, has int64) bool { return had >= manyFiles && has*10 <= had }

// Emptied returns a path or database that had data and has none, or "".
func Emptied(before, now Counts) string {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		hasLostAllBytes := before[name].Bytes > 0 && now[name].Bytes == 0 // the only sign of a dump whose tables nobody counts
		if now[name].IsEmpty() && (!before[name].IsEmpty() || hasLostAllBytes) {
			return name
		}
	}
	return ""
}
