package effect

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golem/reconcilers/host/rootfs"
)

func TestNewWorkersAreSeenIfTheirNameHasASpace(t *testing.T) {
	const stat = "%d (my server) S %d 10 10 0 -1 4194624 90 0 0 0 0 0 0 0 20 0 1 0 %d 1000 100"
	root := t.TempDir()
	for name, text := range map[string]string{
		"sys/fs/cgroup/system.slice/my.service/cgroup.procs": "10\n11\n12\n",

		"proc/10/stat": fmt.Sprintf(stat, 10, 1, 100),
		"proc/11/stat": fmt.Sprintf(stat, 11, 10, 700),
		"proc/12/stat": fmt.Sprintf(stat, 12, 10, 701),
	} {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got := workersReplacedAt(rootfs.Root(root), "my.service", "10"); got != 7*time.Second {
		t.Errorf("the workers were replaced at %v, want 7s", got)
	}
}
