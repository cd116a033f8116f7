package scrolls

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestHashingALargeFileDoesNotCountAgainstTheCPULimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "image")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 512<<20); err != nil {
		t.Fatal(err)
	}
	e := newEvaluator(&Options{limits: loadLimits{maxValue, maxDeclared, maxMemory, 200 * time.Millisecond}}, nil)
	e.module = &scope{dir: filepath.Dir(path)}
	err := e.budget.runWithLimits(func() error {
		_, err := e.queryDisk(diskHash, path, "")
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
