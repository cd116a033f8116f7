package restic

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestAPruneDeletesUnfinishedPacksUnlessAResticMayBeWritingThem(t *testing.T) {
	pack := "data/1a/" + strings.Repeat("1a", 32)
	for name, c := range map[string]struct {
		staleLock, liveLock string
		listing             error
		isDeleted           bool
	}{
		"no lock":          {isDeleted: true},
		"a stale lock":     {staleLock: "2b3c\n", isDeleted: true},
		"a live lock":      {liveLock: "4d5e\n"},
		"unreadable locks": {listing: errors.New("input/output error")},
	} {
		t.Run(name, func(t *testing.T) {
			client := clientWith(t, func(_ context.Context, command host.Command) (out host.Output, _ error) {
				switch {
				case slices.Contains(command.Argv, "unlock"):
					c.staleLock = ""
				case slices.Contains(command.Argv, "locks"):
					return host.Output{Stdout: []byte(c.staleLock + c.liveLock)}, c.listing
				}
				return out, nil
			})
			client.Directory = t.TempDir()
			wantsDeleted := map[string]bool{pack + "-tmp-1": c.isDeleted, pack + "-tmp-2": c.isDeleted, pack: false, "data/1a/notes-tmp-1": false}
			for file := range wantsDeleted {
				file = filepath.Join(client.Directory, file)
				if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			if err := client.Prune(t.Context(), false); (err == nil) != (c.listing == nil) {
				t.Errorf("the prune ends with %v", err)
			}
			for file, want := range wantsDeleted {
				if _, err := os.Stat(filepath.Join(client.Directory, file)); os.IsNotExist(err) != want {
					t.Errorf("%s: %v; want deleted: %t", file, err, want)
				}
			}
		})
	}
}
