package statuscmd

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golem/commands/status"
	"golem/internal/phrases"
)

// largeJournal is the size in bytes above which golem status names the journal.
const largeJournal = 1 << 30

// addLargeJournal adds a note if the database and its blobs, which golem state prune shrinks, exceed largeJournal.
func (c *collector) addLargeJournal() error {
	database, err1 := treeSize(c.env.JournalPath)
	blobs, err2 := treeSize(c.env.JournalPath + ".blobs")
	if size := database + blobs; size > largeJournal {
		text := "the journal takes " + phrases.BytesText(size) + "; it keeps old archives and files for rollbacks"
		c.AddProblem(status.Note, "", text, "golem state prune --keep 7d")
	}
	return errors.Join(err1, err2)
}

// treeSize sums the sizes of the files at or below root. It skips missing files, which a concurrent run may have removed.
func treeSize(root string) (size int64, err error) {
	err = filepath.Walk(root, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	})
	return size, err
}
