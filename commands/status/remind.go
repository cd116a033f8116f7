package status

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

const reminderInterval = 24 * time.Hour

// RemindOfFailedUnits calls notify if units have failed, unless the same units were reported in the last 24 hours.
func RemindOfFailedUnits(journal, scroll string, failed []string, now time.Time, notify func() error) error {
	file := stampFile(journal, scroll) + "-units"
	if len(failed) == 0 {
		if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	var last struct {
		Units []string  `json:"units"`
		At    time.Time `json:"at"`
	}
	if readJSON(file, &last) == nil && slices.Equal(last.Units, failed) && now.Sub(last.At).Abs() < reminderInterval {
		return nil
	}
	if err := notify(); err != nil {
		return err
	}
	last.Units, last.At = failed, now
	return writeStatusFile(journal, file, last, now)
}
