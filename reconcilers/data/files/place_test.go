package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

// drawTree creates random files, directories and links to outside. Each file's content is its first path.
func drawTree(t *rapid.T, dir, outside string, depth int) {
	err := os.Mkdir(dir, 0o755)
	for _, name := range []string{"a", "a-wal", "line\nbreak", oldModelName, ".golem-in-transit"} {
		switch file := dir + "/" + name; rapid.IntRange(0, min(3, depth+2)).Draw(t, "type") {
		case 1:
			err = errors.Join(err, os.WriteFile(file, []byte(file), 0o644))
		case 2:
			err = errors.Join(err, os.Symlink(outside, file))
		case 3:
			drawTree(t, file, outside, depth-1)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// placesIn maps the content of each file below dir to the file's path.
func placesIn(t *rapid.T, dir string) map[string]string {
	places := map[string]string{}
	err := filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(file)
		places[string(text)] = file
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return places
}

func TestLawAPlacementThatCrashesAnywhereLosesNoFileAndFollowsNoLink(t *testing.T) {
	t.Cleanup(steady.Cases(60, 1000))
	h, err := host.OpenHost("")
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	rapid.Check(t, func(r *rapid.T) {
		top, outside := t.TempDir(), t.TempDir()
		drawTree(r, top+"/restored", outside, 2)
		drawTree(r, top+"/target", outside, 2)
		before, stepsLeft := placesIn(r, top), rapid.IntRange(1, 30).Draw(r, "steps before the crash")
		p := Placement{Host: h, Aside: top + "/aside", Markers: top + "/markers", Replaces: rapid.Bool().Draw(r, "replaces"), Spares: func(string) bool { return false }}
		p.ClaimOn = func(string) claims.Claim {
			stepsLeft--
			if stepsLeft == 0 {
				panic("crash")
			}
			return claims.Claim{}
		}
		for _, phase := range []func(Placement) error{Placement.MakeRoom, Placement.MoveIn} {
			if err := errors.Join(runUntilCrash(p, top, phase), runUntilCrash(p, top, phase)); err != nil {
				r.Fatal(err)
			}
		}
		after := placesIn(r, top)
		for first := range before {
			side, rest, _ := strings.Cut(strings.TrimPrefix(first, top+"/"), "/")
			isAside, isInPlace := after[first] == top+"/aside/"+rest, after[first] == top+"/target/"+rest
			mustLeave := p.Replaces || before[top+"/restored/"+strings.TrimSuffix(rest, "-wal")] != ""
			isRight := isAside || (isInPlace && !mustLeave)
			if side == "restored" {
				isRight = isInPlace
			}
			if !isRight {
				r.Errorf("%q is now at %q", first, after[first])
			}
		}
		if names, err := os.ReadDir(outside); err != nil || len(names) > 0 {
			r.Errorf("a link was followed: %v, %v", names, err)
		}
	})
}

func runUntilCrash(p Placement, top string, phase func(Placement) error) error {
	defer func() {
		if cause := recover(); cause != nil && cause != "crash" {
			panic(cause)
		}
	}()
	return With(p.Host, top+"/restored", func(restored Entry) error {
		return With(p.Host, top+"/target", func(target Entry) error {
			p.Restored, p.Target = restored, target
			return phase(p)
		})
	})
}

func TestAnACLEntryWithoutANameGivesNoStrangerRights(t *testing.T) {
	r := Renumbering{Numbers: map[ID]uint32{{Number: 1}: 2, {Number: 2}: 1}, HasAccount: func(id ID) bool { return id.Number < 4 }}
	acl := r.renumbered(host.ModeACL(0o600).Put(host.ACLUser, 1, 6).Put(host.ACLUser, 2, 4).Put(host.ACLUser, 3, 6).Put(host.ACLUser, 4, 6))
	for uid, want := range map[uint32]int{1: 4, 2: 6, 3: 0, 4: 6} {
		if got := acl.Perm(host.ACLUser, uid); got != want || r.Revoked != 1 {
			t.Errorf("user %d has %o, want %o; %d entries lost their rights", uid, got, want, r.Revoked)
		}
	}
}
