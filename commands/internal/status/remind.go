package status

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

const remindEvery = 24 * time.Hour

// Remind calls tell if a scroll has failed units, unless tell has succeeded for the same units within a day.
func Remind(journal, scroll string, failed []string, now time.Time, tell func() error) error {
	file := stampFile(journal, scroll) + "-units"
	if len(failed) == 0 {
		if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	var told struct {
		Units []string  `json:"units"`
		At    time.Time `json:"at"`
	}
	if readJSON(file, &told) == nil && slices.Equal(told.Units, failed) && now.Sub(told.At).Abs() < remindEvery {
		return nil
	}
	if err := tell(); err != nil {
		return err
	}
	told.Units, told.At = failed, now
	return put(journal, file, told, now)
}
