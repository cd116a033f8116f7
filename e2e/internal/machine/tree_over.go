package machine

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"golem/e2e/internal/harness"
)

// CachedOver returns a tree that is made of that of all hosts, once for each recipe.
func CachedOver(name string, fill func(base, tree string) error, recipe ...any) (string, error) {
	base, err := BaseTree()
	if err != nil {
		return "", err
	}
	cache, err := harness.CacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Append(nil, append([]any{filepath.Base(base)}, recipe...)...))
	return CachedTree(cache, fmt.Sprintf("%s-%x", name, sum[:8]), func(tree string) error { return fill(base, tree) })
}

// TreeOver makes a copy of a tree with more in it, which comes from the first mirror that has it.
func TreeOver(base, tree string, install func(tree, mirror string) error) error {
	return Unsynced(tree, func(root string) error {
		if err := harness.Quiet(exec.Command("cp", "-a", "--reflink=auto", base+"/.", root)); err != nil {
			return err
		}
		var errs []error
		for _, mirror := range append(OwnMirrors(), UsualMirror()...) {
			err := install(root, mirror)
			if err == nil {
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// UsualMirror is the mirror that debootstrap knows; none where it says none, or where GOLEM_MIRROR names one.
func UsualMirror() []string {
	path, err := exec.LookPath("debootstrap")
	if err != nil || namedMirror != "" {
		return nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	if m := regexp.MustCompile(`(?m)^DEF_MIRROR="([^"]+)"`).FindSubmatch(text); m != nil {
		return []string{string(m[1])}
	}
	return nil
}

// WithSources gives a tree's apt the network and other sources while something is fetched, and leaves nothing of them
// behind.
func WithSources(tree, sources string, fetch func() error) error {
	in := InTree(tree)
	names, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return err
	}
	back := map[string][]byte{}
	for name, text := range map[string][]byte{"etc/apt/sources.list": []byte(sources), "etc/resolv.conf": names} {
		path := filepath.Join(tree, name)
		if back[path], err = os.ReadFile(path); err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return err
		}
	}
	err = updateFromMirror(tree)
	if err == nil {
		err = fetch()
	}
	err = errors.Join(err, in("apt-get", "clean"), os.RemoveAll(filepath.Join(tree, "var/lib/apt/lists")))
	for path, text := range back {
		err = errors.Join(err, os.WriteFile(path, text, 0o644))
	}
	if err != nil {
		return err
	}
	return in("apt-get", "-o", "Acquire::Check-Valid-Until=false", "update") // a bare tree's own source is the mirror
}

// updateFromMirror fetches a tree's lists, also from a mirror that is a snapshot. Translations and the small hash table of LeanApt
// would double the time.
func updateFromMirror(tree string) error {
	return InTree(tree)("apt-get", "-o", "Acquire::Check-Valid-Until=false", "-o", "Acquire::Check-Date=false",
		"-o", "Acquire::Languages=none", "-o", "APT::Cache-HashTableSize=196613", "update")
}
