package changeset

import (
	"errors"
	"os"
	"testing"
	"time"

	"golem/reconcilers/host"
)

func TestARememberedFileIsReadAgainAfterAnEditThatKeepsItsSizeAndTime(t *testing.T) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	dirs := h.NewDirs()
	defer dirs.Close()
	modified := time.Unix(1700000000, 0)
	for _, text := range []string{"empty", "order"} {
		if err := errors.Join(os.WriteFile(h.Root+"/table", []byte(text), 0o644), os.Chtimes(h.Root+"/table", modified, modified)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * host.Tick) // a file that changed just now is not remembered
		for range 2 {
			n, err := lookOnce(h, dirs, "/table")
			if err != nil || n.Hash != host.FileNode([]byte(text)).Hash || n.Xattrs == nil {
				t.Errorf("the file with %q is seen as %+v, %v", text, n, err)
			}
		}
	}
}
