package replace

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

func TestAReplacedFileIsBackedUpUnlessItsContentIsInTheJournalOrDisposable(t *testing.T) {
	const key = "a key"
	for name, c := range map[string]struct {
		path, text, known string
		kept              bool
	}{
		"unknown bytes":         {"/etc/it", key, "", true},
		"other bytes are known": {"/etc/it", key, "another key", true},
		"a log":                 {"/var/log/it", key, "", true},
		"bytes in the journal":  {"/etc/it", "the original", "", false},
		"known bytes":           {"/etc/it", key, key, false},
		"an empty file":         {"/etc/it", "", "", false},
		"a cache":               {"/var/cache/it", key, "", false},
		"a file in /run":        {"/run/it", key, "", false},
	} {
		for _, way := range []string{"remove", "replace", "write over"} {
			t.Run(name+", "+way, func(t *testing.T) {
				x := treeWith(t, "nothing")
				file := x.h.Root + c.path
				x.must(errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(c.text), 0o600)))
				to := newFile
				switch way {
				case "remove":
					to = host.Nothing()
				case "write over":
					x.must(os.Link(file, file+".twin"))
				}
				r := x.plan(c.path, to)
				if c.known != "" {
					r.Known = host.FileNode([]byte(c.known)).Hash
				}
				x.mustRun(r)
				var want []string
				if c.kept {
					want = []string{c.text}
				}
				if !slices.Equal(x.backups, want) {
					t.Errorf("the backups are %q, want %q", x.backups, want)
				}
			})
		}
	}
}

func TestABatchChangesNothingIfOneBackupFails(t *testing.T) {
	x := treeWith(t, "file")
	x.must(os.WriteFile(x.h.Root+"/etc/key", []byte("a key"), 0o600))
	was := x.print()
	full := func(string, host.Node, string, func() (*os.File, error)) error { return unix.ENOSPC }
	b := NewBatch(x.h, captured{}, full, 2)
	defer b.Close()
	failed, err := b.Run(t.Context(), []*Replacement{x.plan("/etc/it", newFile), x.plan("/etc/key", host.Nothing())})
	if failed != 1 || !errors.Is(err, unix.ENOSPC) {
		t.Errorf("replacement %d failed with %v, want the second with a full disk", failed, err)
	}
	x.same("after the refusal", was)
}

func TestPutBacksUpAFileEvenIfTheJournalHasTheSameContent(t *testing.T) {
	x := treeWith(t, "file")
	x.must(os.WriteFile(x.h.Root+"/etc/.golem-it", []byte("half"), 0o600))
	b := NewBatch(x.h, captured{}, x.keep, 1)
	defer b.Close()
	x.must(b.Put(t.Context(), "/etc/it", TempNameAfter("/etc/it"), func(s *Replacement) { s.To = host.Nothing() }))
	x.same("after the removal", map[string]string{})
	if !slices.Equal(x.backups, []string{"the original"}) {
		t.Errorf("the backups are %q", x.backups)
	}
}
