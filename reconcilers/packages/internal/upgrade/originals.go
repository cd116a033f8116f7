package upgrade

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/watch"
)

// An upgrade's originals stay in the log that watched it, beside the journal. They are not copied into it: they may be gigabytes,
// and go after a few upgrades. A log that goes becomes one of the step's own, which the engine deletes once no undo can need it.

// keptLog returns the place of the log of an upgrade that can be taken back.
func keptLog(h *host.Host, number int64) string {
	return watch.LogFile(h, fmt.Sprint("upgrade-", number))
}

// stepLog returns the place where a step writes its log.
func stepLog(h *host.Host, step int64) string { return watch.StepLog(h, step, "") }

const droppedSuffix = ".dropped-"

// keepLog keeps the log of a step for its way back.
func keepLog(h *host.Host, step int64) error { return moveLog(stepLog(h, step), keptLog(h, step)) }

// dropLog lets a step drop the log of an upgrade.
func dropLog(h *host.Host, step, number int64) error {
	return moveLog(keptLog(h, number), watch.StepLog(h, step, fmt.Sprint(droppedSuffix, number)))
}

// returnLogs undoes keepLog and dropLog.
func returnLogs(h *host.Host, step int64) error {
	dir, prefix := filepath.Split(watch.StepLog(h, step, droppedSuffix))
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if number, isDropped := strings.CutPrefix(e.Name(), prefix); isDropped {
			err = errors.Join(err, moveLog(filepath.Join(dir, e.Name()), watch.LogFile(h, "upgrade-"+number)))
		}
	}
	return errors.Join(err, moveLog(keptLog(h, step), stepLog(h, step)))
}

// moveLog renames a log, if it is there.
func moveLog(from, to string) error {
	if err := os.Rename(from, to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("move the originals of an upgrade: %w", err)
	}
	return nil
}

func hasLog(file string) bool {
	_, err := os.Lstat(file)
	return !errors.Is(err, fs.ErrNotExist)
}
