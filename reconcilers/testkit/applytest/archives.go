package applytest

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"golem/scrolls"
)

// LawArchives are test archives made by real programs: three versions of an application, in which paths change between
// file, directory and link, and a plugin to unpack beside them. Two more versions are a tar.bz2 and a zip with backslashes,
// and the last is a single file.
var LawArchives = []string{"app-1.tar", "app-2.tar.gz", "app-3.zip", "plug.tar.xz", "app-4.tar.bz2", "app-5.zip", "conf.bz2"}

// ArchiveDir returns the directory of the archives. Tests run in the directory of their own package.
var ArchiveDir = sync.OnceValue(func() string {
	dir, err := os.Getwd()
	for ; err == nil && dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "reconcilers/kinds/archive/testdata")
		}
	}
	panic(fmt.Sprint("no go.mod above the working directory: ", err))
})

var readArchive = sync.OnceValues(func() (map[string]scrolls.Attrs, error) {
	all := map[string]scrolls.Attrs{}
	for _, name := range LawArchives {
		data, err := os.ReadFile(filepath.Join(ArchiveDir(), name))
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(data)
		all[name] = scrolls.Attrs{"path": name, "sha256": hex.EncodeToString(sum[:]), "size": json.Number(fmt.Sprint(len(data)))}
	}
	return all, nil
})

// Archive returns an archive glyph that unpacks one of LawArchives to path.
func Archive(path, name string, more scrolls.Attrs) *scrolls.Glyph {
	known, err := readArchive()
	if err != nil {
		panic(err)
	}
	attrs := scrolls.Attrs{"path": path, "source": map[string]any(known[name])}
	maps.Copy(attrs, more)
	g := Glyph("archive", attrs)
	g.Files = map[string]string{"source": filepath.Join(ArchiveDir(), name)}
	return g
}
