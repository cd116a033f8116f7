package modules

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/state"
)

// releaseScript matches the key of the script by which the modules app and python-app make an application's releases.
var releaseScript = pattern.Of(`^file:/opt/(app|python-app)/[^/]+/release$`)

// DeleteOldReleases deletes the earlier releases of the applications on a host, because each has the env and the files
// of its time. A rollback builds such a release again. Releases in which a program still runs stay, and are listed as busy.
// root is the host's root directory. The caller must hold the journal's lock, so that no release is being made.
func DeleteOldReleases(root string, applied []state.Applied) (deleted, busy []string, err error) {
	workingDirs := linkTargets(filepath.Join(root, "proc"), "cwd")
	for _, a := range applied {
		if !releaseScript().MatchString(string(a.Key)) {
			continue
		}
		dir := filepath.Dir(a.Resource)
		releases, err := oldReleases(filepath.Join(root, dir))
		if err != nil {
			return deleted, busy, fmt.Errorf("list the releases in %s: %w", dir, err)
		}
		for _, name := range releases {
			release := filepath.Join(dir, "releases", name)
			if slices.ContainsFunc(workingDirs, func(cwd string) bool { return strings.Contains(cwd+"/", "/releases/"+name+"/") }) {
				busy = append(busy, release)
				continue
			}
			if err := deleteRelease(filepath.Join(root, release)); err != nil {
				return deleted, busy, fmt.Errorf("delete an old release: %w", err)
			}
			deleted = append(deleted, release)
		}
	}
	return deleted, busy, nil
}

// ReusedBuilds returns the running release of each python-app. That module builds nothing for a new env, so the files
// that its build wrote may have values of an earlier one.
func ReusedBuilds(applied []state.Applied) (releases []string) {
	for _, a := range applied {
		if match := releaseScript().FindStringSubmatch(string(a.Key)); match != nil && match[1] == "python-app" {
			releases = append(releases, filepath.Join(filepath.Dir(a.Resource), "current"))
		}
	}
	return releases
}

// oldReleases returns the names of an application's releases, except those that the links current and next lead to.
func oldReleases(dir string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(dir, "releases"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	for _, link := range []string{"current", "next"} {
		target, linkErr := os.Readlink(filepath.Join(dir, link))
		if !errors.Is(linkErr, fs.ErrNotExist) {
			err = errors.Join(err, linkErr)
		}
		names = slices.DeleteFunc(names, func(name string) bool { return name == filepath.Base(target) })
	}
	return names, err
}

// linkTargets returns the targets of the links dir/*/name that can be read.
func linkTargets(dir, name string) (targets []string) {
	entries, _ := os.ReadDir(dir) // a file tree has no /proc
	for _, e := range entries {
		if target, err := os.Readlink(filepath.Join(dir, e.Name(), name)); err == nil {
			targets = append(targets, target)
		}
	}
	return targets
}

// deleteRelease deletes the file "built" first, so that a release which a crash leaves half deleted is built again.
func deleteRelease(dir string) error {
	if err := os.RemoveAll(filepath.Join(dir, "built")); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
