package machine

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// A version identifies a file's content: no file changes without its ctime.
type version struct {
	Inode        uint64
	Size         int64
	Mtime, Ctime unix.Timespec
}

func versionOf(st *unix.Stat_t) version { return version{st.Ino, st.Size, st.Mtim, st.Ctim} }

// settled reports whether the next change of a file gets another ctime, even where the clock is coarse.
func settled(st *unix.Stat_t) bool { return time.Since(time.Unix(st.Ctim.Unix())) > time.Second }

// The mutex walking guards both maps.
var (
	knownHashes = map[version]string{}
	loadedTrees = map[string]bool{}
)

// knownHash returns the hash of a file, and reads each version of the file only once.
func knownHash(name string, st *unix.Stat_t) (string, error) {
	key := versionOf(st)
	if sum, ok := knownHashes[key]; ok {
		return sum, nil
	}
	sum, err := harness.HashOf(name, st)
	if err == nil && settled(st) {
		knownHashes[key] = sum
	}
	return sum, err
}

// loadHashes adds the hashes of a cached tree's files to knownHashes. They are cached beside the tree, because each story is
// a process of its own, and would else read up to a gigabyte for its first fingerprint.
func loadHashes(tree string) error {
	if loadedTrees[tree] {
		return nil
	}
	loadedTrees[tree] = true
	cache, err := harness.CacheDir()
	if tree == "" && err == nil {
		tree, err = BaseTree()
	}
	if err != nil || filepath.Dir(tree) != cache {
		return err
	}
	file, err := CachedTree(cache, "hashes-"+filepath.Base(tree), func(file string) error { return writeHashes(tree, file) })
	if err != nil {
		return err
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var hashes map[version]string
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&hashes); err != nil {
		return fmt.Errorf("read %s: %w\nhint: delete the file", file, err)
	}
	maps.Copy(knownHashes, hashes)
	return nil
}

func writeHashes(tree, file string) error {
	hashes := map[version]string{}
	err := filepath.WalkDir(tree, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(name, &st); err != nil {
			return fmt.Errorf("lstat %s: %w", name, err)
		}
		hashes[versionOf(&st)], err = harness.HashOf(name, &st)
		return err
	})
	if err != nil {
		return fmt.Errorf("hash the tree %s: %w", tree, err)
	}
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(hashes); err != nil {
		return err
	}
	if err := os.WriteFile(file+".building", data.Bytes(), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".building", file)
}
