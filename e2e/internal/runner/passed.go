package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// make test lists the test functions that passed without a skip, and make test-hosts runs all others. So no test can fall
// between the two, whatever made it skip. The list's first line says for which sources and which user it holds.

// sourceStamp returns a text that changes with the user, and with each file of the checkout that is no build output.
func (j job) sourceStamp() (string, error) {
	sum := sha256.New()
	err := fs.WalkDir(os.DirFS(j.dir), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "dist"}, path):
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		info, err := entry.Info()
		if err == nil {
			fmt.Fprintln(sum, path, info.Mode(), info.Size(), info.ModTime().UnixNano())
		}
		return err
	})
	if err != nil {
		return "", fmt.Errorf("list the sources: %w", err)
	}
	return fmt.Sprintf("sources %x, user %d", sum.Sum(nil), os.Geteuid()), nil
}

// testAndRecord runs the job's tests, and writes the list of -record.
func (j job) testAndRecord(r *report) error {
	stamp, err := j.sourceStamp()
	if err != nil {
		return err
	}
	err = j.test(r)
	lines := []string{stamp}
	if !strings.Contains(j.run.String(), "/") { // such a pattern leaves subtests out without a skip
		lines = append(lines, r.passedWhole...)
	}
	return errors.Join(err, os.WriteFile(filepath.Join(j.dir, j.record), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// selectRest returns the job's tests, except those in the list of -except.
func (j job) selectRest(r *report) ([]selection, error) {
	listed, err := j.alreadyPassed()
	if err != nil {
		return nil, err
	}
	if len(listed) > 0 {
		r.printf("leaving out %d test functions that have passed on these sources (%s)\n", len(listed), j.except)
	}
	return j.selectTests(listed)
}

// alreadyPassed returns the tests in the list of -except, as "PACKAGE TEST". A list that is missing or outdated has none.
func (j job) alreadyPassed() ([]string, error) {
	if j.except == "" {
		return nil, nil
	}
	text, err := os.ReadFile(filepath.Join(j.dir, j.except))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	stamp, err := j.sourceStamp()
	if err != nil {
		return nil, err
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if lines[0] != stamp {
		return nil, nil
	}
	return lines[1:], nil
}
