package files

import (
	"io"
	"path"
	"slices"
)

// IsSQLite reports whether a file has SQLite's header. To spare the disk, it opens only files that consist of whole
// pages, or have a usual name.
func (e Entry) IsSQLite() bool {
	const header, smallestPage = "SQLite format 3\x00", 512
	hasUsualName := slices.Contains([]string{".db", ".sqlite", ".sqlite3"}, path.Ext(e.Name))
	if e.Size() == 0 || (e.Size()%smallestPage != 0 && !hasUsualName) {
		return false
	}
	f, err := e.Open()
	if err != nil {
		return false // the copy reports a file that cannot be read
	}
	defer f.Close()
	start := make([]byte, len(header))
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == header
}
