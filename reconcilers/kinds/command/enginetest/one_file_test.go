package enginetest

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// In these tests, each of several captured commands keeps one user's line in the same password file.

const usersFile = "/etc/users"

// setUser is the commands' program. Like htpasswd, it replaces a user's line, or appends one. An empty hash changes nothing.
func setUser(line string) error {
	name, hash, _ := strings.Cut(line, ":")
	data, err := os.ReadFile(usersFile)
	if hash == "" || (err != nil && !errors.Is(err, fs.ErrNotExist)) {
		return nil
	}
	lines := strings.Fields(string(data))
	if at := slices.IndexFunc(lines, func(old string) bool { return strings.HasPrefix(old, name+":") }); at >= 0 {
		lines[at] = line
	} else {
		lines = append(lines, line)
	}
	return os.WriteFile(usersFile, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

// The ways in which the file comes to exist.
const (
	foundEmpty     = "the host has it, empty"
	foundWithAdmin = "the host has it, with a line"
	byFirstCommand = "the first command creates it"
	byFileBlock    = "a file block writes it once"
)

// A usersHost has the file, and knows the users that each revision declares.
type usersHost struct {
	*applytest.TempHost
	t         applytest.Tester
	origin    string
	mode      string // of the file block
	revisions map[int]map[string]string
}

func newUsersHost(outer *testing.T, t applytest.Tester, origin string) *usersHost {
	staged, _ := capturedStage(outer)
	h := &usersHost{TempHost: staged, t: t, origin: origin, mode: "0600", revisions: map[int]map[string]string{}}
	switch origin {
	case foundEmpty:
		h.WriteFile(t, usersFile, "")
	case foundWithAdmin:
		h.WriteFile(t, usersFile, "admin:0\n")
	}
	return h
}

// declare applies a command for each user, with the given hash.
func (h *usersHost) declare(users map[string]string) {
	glyphs := []*scrolls.Glyph{applytest.FileGlyph("/etc/other", "x")}
	if h.origin == byFileBlock {
		glyphs = append(glyphs, applytest.Glyph("file", scrolls.Attrs{"path": usersFile, "content": "", "overwrite": false, "mode": h.mode}))
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		run := []any{applytest.OwnProgram(), installerWord, "user " + name + ":" + users[name]}
		glyphs = append(glyphs, applytest.Glyph("command", scrolls.Attrs{"name": name, "run": run, "capture": true}))
	}
	h.run(apply.Options{Scroll: applytest.ScrollOf(applytest.LeafOf("users", glyphs...))}, users)
}

func (h *usersHost) rollBack(to int) {
	h.run(apply.Options{Back: &revisions.Back{To: to}}, h.revisions[to])
}

// run fails unless the run succeeds, and the file then has exactly the lines of the given users and of the host.
func (h *usersHost) run(o apply.Options, users map[string]string) {
	h.t.Helper()
	o.Lineage = "run"
	r, err := h.ApplyAs(context.Background(), o, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	var want []string
	if h.origin == foundWithAdmin {
		want = append(want, "admin:0")
	}
	for name, hash := range users {
		if hash != "" {
			want = append(want, name+":"+hash)
		}
	}
	slices.Sort(want)
	data, _ := os.ReadFile(h.RootDir + usersFile) // a missing file has no lines
	if got := slices.Sorted(slices.Values(strings.Fields(string(data)))); r.Partial() || !slices.Equal(got, want) {
		h.t.Fatalf("the file has %q, want %q\n%s\n%s", got, want, applytest.PlanText(h.t, r.Plan), applytest.ReportText(h.t, r))
	}
	h.revisions[r.Revision] = users
}

func TestLawCapturedCommandsOnOneFileLeaveTheLinesOfTheDeclaredOnes(outer *testing.T) {
	if os.Getuid() != 0 {
		outer.Skip("only root can lay layers over a host")
	}
	applytest.TryLaw(outer, 9, func(t *rapid.T) {
		h := newUsersHost(outer, t, rapid.SampledFrom([]string{foundEmpty, foundWithAdmin, byFirstCommand, byFileBlock}).Draw(t, "origin"))
		defer h.Remove()
		found := h.Fingerprint(t, false)
		for range rapid.IntRange(3, 6).Draw(t, "runs") {
			if revisions := slices.Sorted(maps.Keys(h.revisions)); len(revisions) > 1 && rapid.Bool().Draw(t, "rolls back") {
				h.rollBack(rapid.SampledFrom(revisions[:len(revisions)-1]).Draw(t, "to"))
				continue
			}
			users := map[string]string{}
			for _, name := range []string{"anna", "bob", "carl"} {
				if hash := rapid.SampledFrom([]string{"1", "none", "2", "1", ""}).Draw(t, name); hash != "none" {
					users[name] = hash
				}
			}
			h.declare(users)
		}
		h.run(apply.Options{}, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, false)); diff != "" {
			t.Fatalf("destroy does not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

func TestARollbackBringsBackTheLineOfARemovedCommandBesideAnothers(t *testing.T) {
	t.Parallel()
	h := newUsersHost(t, t, foundEmpty)
	h.declare(map[string]string{"anna": "1", "bob": "1"})
	h.declare(map[string]string{"anna": "1"})
	h.rollBack(1)
}

func TestARemovedCommandsLineLeavesAFileWhoseContentNoBlockManages(t *testing.T) {
	t.Parallel()
	h := newUsersHost(t, t, byFileBlock)
	h.declare(map[string]string{"anna": "1", "bob": "1"})
	h.mode = "0640"
	h.declare(map[string]string{"anna": "1", "bob": "1"})
	h.declare(map[string]string{"anna": "1"})
	if info, err := os.Stat(h.RootDir + usersFile); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("the file has lost its declared mode: %v, %v", info, err)
	}
}
