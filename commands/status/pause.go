package status

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

// A storedPause is the content of the pause file. The file is separate from the journal, so that golem pause need not
// wait for a running apply to release its lock.
type storedPause struct {
	plan.Pause
	// Boot and Uptime measure the pause's age within one boot, even if the clock jumps.
	Boot   string        `json:"boot"`
	Uptime time.Duration `json:"uptime"`
}

// ReadPause returns the host's active pause (golem pause), or nil. A damaged pause file counts as an indefinite pause.
func ReadPause(journal string, h *host.Host, now time.Time) *plan.Pause {
	file := journal + state.PauseSuffix
	info, err := os.Lstat(file)
	if err != nil { // no pause file, or an unreadable directory, in which case opening the journal fails too
		return nil
	}
	var p storedPause
	if err := readJSON(file, &p); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return &plan.Pause{By: "somebody", At: NormalizeTime(info.ModTime()), Reason: "the reason in " + file + " cannot be read"}
	}
	if p.Until.IsZero() {
		return &p.Pause
	}
	age := checks.Uptime(h) - p.Uptime
	isSameBoot := p.Boot != "" && p.Boot == h.BootID() && age >= 0
	if jump := now.Sub(p.At) - age; isSameBoot && jump.Abs() > time.Minute {
		p.Until = NormalizeTime(p.Until.Add(jump))
	}
	if !now.Before(p.Until) {
		return nil
	}
	return &p.Pause
}

// WritePause writes and syncs the pause file beside the journal. The journal need not exist.
func WritePause(journal string, h *host.Host, p plan.Pause) error {
	dir := filepath.Dir(journal)
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	if err := makePrivateDir(dir); err != nil {
		return err
	}
	err := host.ReplaceFile(journal+state.PauseSuffix, filepath.Base(journal)+".new-", func(tmp *os.File) error {
		return errors.Join(json.NewEncoder(tmp).Encode(storedPause{p, h.BootID(), checks.Uptime(h)}), tmp.Sync())
	})
	if err != nil {
		return err
	}
	return host.SyncDir(dir)
}

// RemovePause deletes the pause file, if it exists.
func RemovePause(journal string) error {
	err := os.Remove(journal + state.PauseSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return host.SyncDir(filepath.Dir(journal))
}
