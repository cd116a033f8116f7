package laws

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/md5" //nolint:gosec // dpkg's sums
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// checkNoBytesAreLost checks that steps and undos lose no file content. Each line or field that they remove must be
// elsewhere on the host, in the journal, or exempt. A line written by hand must be on the host or in a listed backup;
// without such lines, there must be no backups. This also holds if a manual edit or a full journal fails the step.
func checkNoBytesAreLost(b *Bench) {
	a := &audit{Bench: b, journal: listingStore{Store: b.Store}}
	turn := b.Turn(nil, false)
	left := a.check(nil, func() error { return a.enact(turn) })
	if turn.Step == nil {
		return
	}
	ways := rapid.SampledFrom([][]string{{"undo"}, {"repair"}, {"undeclare"}, {"undeclare", "undo"}}).Draw(b.T, "ways")
	for _, way := range ways {
		if a.failed || turn.Step == nil {
			return
		}
		a.meddle(left)
		a.journal.full = rapid.IntRange(0, 3).Draw(b.T, "quarters of room in the journal") == 0
		if way == "undo" {
			a.check(left, func() error { return a.undo(turn.Step) })
			continue
		}
		left = a.check(nil, func() (err error) {
			if turn, err = b.turn(turn.Step.After, way == "undeclare"); err != nil {
				return err
			}
			return a.enact(turn)
		})
	}
}

// An audit tracks the content of a host's files over several steps.
type audit struct {
	*Bench
	journal listingStore
	steps   []*state.Step
	// theirs are the lines that somebody else wrote.
	theirs []string
	failed bool
}

// A listingStore is a Store that lists its backups, and can simulate a full disk.
type listingStore struct {
	Store
	listed []state.Kept
	full   bool
}

func (s *listingStore) Put(data []byte) (string, error) {
	if _, has := s.Store[host.FileNode(data).Hash]; s.full && !has {
		return "", unix.ENOSPC
	}
	return s.Store.Put(data)
}

func (s *listingStore) PutFile(f *os.File, _ string) (string, error) { return s.PutStream(f) }

func (s *listingStore) PutStream(src io.Reader) (string, error) {
	data, err := io.ReadAll(src)
	if err != nil {
		return "", err
	}
	return s.Put(data)
}

func (s *listingStore) Keep(k state.Kept, open func() (*os.File, error)) error {
	if open != nil {
		f, err := open()
		if err != nil {
			return err
		}
		defer f.Close()
		if k.Blob, err = s.PutStream(f); err != nil {
			return err
		}
	}
	s.listed = append(s.listed, k)
	return nil
}

// enact applies a planned change as the engine does, and undoes it if it fails.
func (a *audit) enact(t *port.Turn) error {
	if t.Step == nil {
		return nil
	}
	rec, turns := a.subject.Type, []*port.Turn{t}
	if err := rec.Capture(context.Background(), a.World, &a.journal, turns); err != nil {
		return err
	}
	t.Step.ID = int64(len(a.steps) + 1)
	a.steps, a.journal.listed = append(a.steps, t.Step), append(a.journal.listed, t.Displaces...)
	if _, err := rec.Enact(context.Background(), a.World, &a.journal, turns); err != nil {
		return errors.Join(err, a.undo(t.Step))
	}
	return nil
}

func (a *audit) undo(s *state.Step) error {
	if err := a.subject.Type.Undo(context.Background(), a.World, &a.journal, s); !port.IsGone(err) {
		return err
	}
	return nil
}

// meddle simulates manual edits: it writes to some of the files that a step changed, or creates files next to them.
func (a *audit) meddle(left map[string]string) {
	for _, file := range slices.Sorted(maps.Keys(left)) {
		line, text := fmt.Sprintf("# by hand %d:x:6000:6000:::::", len(a.theirs)), "" // the colons make the line parse in /etc/passwd
		how := rapid.SampledFrom([]string{"append", "overwrite", "beside", "leave"}).Draw(a.T, file)
		if how == "beside" || slices.Contains(a.subject.Unrecorded, file) {
			file += ".by-hand"
		}
		now, _ := os.ReadFile(a.Root + file) // it may be missing
		dir, err := os.Stat(a.Root + path.Dir(file))
		at, missing := os.Lstat(a.Root + file)
		canWrite := err == nil && dir.IsDir() && (missing != nil || at.Mode().IsRegular())
		if how == "leave" || !canWrite || bytes.Contains(now, []byte("# by hand")) {
			continue
		}
		if how == "append" && len(now) > 0 && !bytes.Contains(now, []byte{0}) {
			text = strings.TrimSuffix(string(now), "\n") + "\n"
		}
		a.Must(os.WriteFile(a.Root+file, []byte(text+line+"\n"), 0o644))
		a.theirs = append(a.theirs, line)
	}
	a.World.Forget()
	a.World.Host.ForgetNames()
}

// check calls the given function, verifies that no content was lost, and returns the files that were written or
// removed. For an undo, the first argument has the files that golem itself wrote. They need no copy: golem can write
// them again.
func (a *audit) check(own map[string]string, change func() error) (left map[string]string) {
	before, sums := a.files(), a.shippedSums()
	if err := change(); err != nil {
		a.failed = true
		if len(a.theirs) == 0 && !a.journal.full {
			a.Fatal(err)
		}
	}
	after := a.files()
	reachable := strings.Join(slices.Collect(maps.Values(after)), "\n")
	for _, k := range a.journal.listed {
		reachable += unpacked(a.Store[k.Blob])
		if len(a.theirs) == 0 {
			a.Fatalf("nobody else wrote anything, but %s is a backup: %s", k.Path, k.Reason)
		}
	}
	for _, line := range a.theirs {
		if !strings.Contains(reachable, line) {
			a.Fatalf("%q is neither on the host nor in a backup; before, the files were %q", line, before)
		}
	}
	for _, s := range a.steps {
		reachable += unpacked(host.Encode(s))
		for _, hash := range s.Blobs() {
			reachable += unpacked(a.Store[hash])
		}
	}
	left = maps.Clone(after)
	for file, text := range before {
		if now, there := after[file]; there && now == text {
			delete(left, file)
			continue
		}
		left[file] = after[file]
		shipped := strings.Contains(sums, fmt.Sprintf("%x", md5.Sum([]byte(text)))) //nolint:gosec // dpkg's sums
		if shipped || strings.Contains(text, "SWAPSPACE2") {
			continue
		}
		for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune("\r\n:,", r) }) {
			if !strings.Contains(reachable, part) && !strings.Contains(own[file], part) {
				a.Fatalf("%s lost %q, and the journal does not have it", file, part)
			}
		}
	}
	return left
}

// exempt lists the directories whose content needs no backup: caches, /run and the kernel's files.
var exempt = []string{"/run", "/var/cache", "/var/lib/apt/lists", "/proc", "/sys"}

// files returns the content of the host's files, except the exempt ones.
func (a *audit) files() map[string]string {
	all := map[string]string{}
	a.Must(filepath.WalkDir(a.Root, func(full string, entry fs.DirEntry, err error) error {
		file := strings.TrimPrefix(full, a.Root)
		holds := func(top string) bool { return file == top || host.Beneath(file, top) }
		if err != nil || !entry.Type().IsRegular() || slices.ContainsFunc(slices.Concat(exempt, a.subject.ToolState), holds) {
			return err
		}
		data, err := os.ReadFile(full)
		all[file] = string(data)
		return err
	}))
	return all
}

// shippedSums returns a text that contains dpkg's checksums of all packaged files.
func (a *audit) shippedSums() (sums string) {
	files, err := filepath.Glob(a.Root + "/var/lib/dpkg/info/*.md5sums")
	a.Must(err)
	for _, file := range append(files, a.Root+"/var/lib/dpkg/status") {
		data, _ := os.ReadFile(file) // most hosts here have no dpkg
		sums += string(data)
	}
	return sums
}

// unpacked returns data as searchable text, followed by any content that it holds as gzip, zip, JSON or base64.
func unpacked(data []byte) string {
	text := "\n" + string(data)
	inner := func(src io.Reader, err error) {
		if err == nil {
			data, _ := io.ReadAll(src) // a partial result is enough
			text += unpacked(data)
		}
	}
	inner(gzip.NewReader(bytes.NewReader(data)))
	if archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data))); err == nil {
		for _, f := range archive.File {
			inner(f.Open())
		}
	}
	for d := json.NewDecoder(bytes.NewReader(data)); ; {
		token, err := d.Token()
		if err != nil {
			return text
		}
		if quoted, ok := token.(string); ok {
			decoded, _ := base64.StdEncoding.DecodeString(quoted) // most texts are not base64
			text += "\n" + quoted + "\n" + string(decoded)
		}
	}
}
