package harness

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// ForgetKilled removes from a directory what runs of the tests left there that were killed.
func ForgetKilled(dir string, remove func(string)) {
	found, _ := filepath.Glob(filepath.Join(dir, "golem-e2e-*-*"))
	for _, name := range found {
		pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(name), "golem-e2e-"), "-")
		// One that nobody waited for yet has a pid, but no program any more.
		if _, err := os.Readlink("/proc/" + pid + "/exe"); errors.Is(err, os.ErrNotExist) {
			remove(name)
		}
	}
}

// RemoveLayer removes a machine's files, those among them that a test made immutable.
func RemoveLayer(dir string) error {
	if err := os.RemoveAll(dir); err == nil {
		return nil
	}
	_ = exec.Command("chattr", "-R", "-ia", dir).Run() // fails on links, and is done all the same
	return os.RemoveAll(dir)
}
