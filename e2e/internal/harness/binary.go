package harness

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// Binary returns the path of golem's binary, which ordinary users can run. It is a copy of the one that GOLEM_BINARY names,
// or else of one that is built from the sources.
var Binary = sync.OnceValues(func() (string, error) {
	if err := dependOnSources(); err != nil {
		return "", err
	}
	bin := filepath.Join(Tools, "golem")
	install := func(from string) error { return Quiet(exec.Command("install", "-m", "0755", from, bin)) }
	if given := os.Getenv("GOLEM_BINARY"); given != "" {
		return bin, install(given)
	}
	shared, err := sharedBinary()
	if err != nil { // a user without a cache builds it for each room
		return bin, buildGolem(bin)
	}
	return bin, Exclusively(shared+".lock", func() error {
		if err := buildGolem(shared); err != nil {
			return err
		}
		return install(shared)
	})
})

// moduleRoot is the repository's top, as seen from a room.
const moduleRoot = "../.."

// sharedBinary returns the place in the user's cache where all rooms of this checkout build golem.
func sharedBinary() (string, error) {
	root, err := filepath.Abs(moduleRoot)
	if err != nil {
		return "", err
	}
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256([]byte(root))
	return filepath.Join(cache, fmt.Sprintf("binary-%x", sum[:8])), unix.Access(cache, unix.W_OK)
}

// buildGolem builds golem at a path. The go command leaves a binary alone that is up to date.
func buildGolem(bin string) error {
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", bin, ".")
	cmd.Dir, cmd.Env = moduleRoot, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build golem: %w\n%s", err, out)
	}
	return nil
}

// dependOnSources reads the directories of golem's sources, so that go test does not reuse a room's result after one of
// their files has changed. It would otherwise, because no room imports them.
func dependOnSources() error {
	return filepath.WalkDir(moduleRoot, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || path == moduleRoot {
			return err
		}
		if strings.HasPrefix(entry.Name(), ".") || slices.Contains([]string{"bin", "dist", "e2e", "testdata"}, entry.Name()) {
			return filepath.SkipDir
		}
		return nil
	})
}
