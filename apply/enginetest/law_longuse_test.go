package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/admin"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// A longHost is a host that is used for long: by two scrolls, by other people, with runs that die and disks
// that are full.
type longHost struct {
	*applytest.TempHost
	alone *applytest.TempHost // the same host without golem: only others write there
	said  []string            // what others wrote
	over  []string            // what others wrote over /etc/motd, which golem writes as a whole
	now   time.Time
}

// longFiles are on the host before golem.
var longFiles = map[string]string{
	"/etc/hosts":    "127.0.0.1 localhost\na=1\nb=1\n",
	"/etc/app.json": "{\n  \"his\": 0,\n  \"n\": 1,\n  \"list\": [\"x\"]\n}\n",
	"/etc/app.yaml": "n: 1\nlist:\n  - x\n",
	"/etc/motd":     "found\n",
}

func newLongHost(t applytest.Tester) *longHost {
	h := &longHost{TempHost: applytest.NewTempHost(t), alone: applytest.NewTempHost(t), now: time.Now()}
	for _, root := range []string{h.RootDir, h.alone.RootDir} {
		err := os.MkdirAll(root+"/etc", 0o755)
		for name, text := range longFiles {
			err = errors.Join(err, os.WriteFile(root+name, []byte(text), 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return h
}

// drawLongScroll draws what one of the two scrolls declares: the lines, entries and files of its own, in edited
// files that both share.
func drawLongScroll(t *rapid.T, who int) *scrolls.Scroll {
	entry := func(path string, more ...any) *scrolls.Glyph {
		attrs := scrolls.Attrs{"path": path}
		for i := 0; i < len(more); i += 2 {
			attrs[more[i].(string)] = more[i+1]
		}
		return applytest.Glyph("entry", attrs)
	}
	n := rapid.IntRange(1, 3).Draw(t, "version")
	version := fmt.Sprint("v", n)
	all := [2][]func() *scrolls.Glyph{
		{
			func() *scrolls.Glyph { return applytest.LineGlyph("/etc/hosts", "10.0.0.1 a") },
			func() *scrolls.Glyph {
				return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/hosts", "match": "^a=", "line": "a=" + strings.Repeat("a", n)})
			},
			func() *scrolls.Glyph { return entry("/etc/app.json", "key", "n", "value", version) },
			func() *scrolls.Glyph { return entry("/etc/app.yaml", "key", "new.deep", "value", version) },
			func() *scrolls.Glyph { return applytest.FileGlyph("/etc/motd", version) },
			func() *scrolls.Glyph { return applytest.LineGlyph("/etc/made", "a") },
		},
		{
			func() *scrolls.Glyph { return applytest.LineGlyph("/etc/hosts", "10.0.0.2 b") },
			func() *scrolls.Glyph {
				return applytest.Glyph("region", scrolls.Attrs{"path": "/etc/hosts", "name": "b", "content": version + "\n"})
			},
			func() *scrolls.Glyph {
				return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/hosts", "match": "^b=", "ensure": "absent"})
			},
			func() *scrolls.Glyph { return entry("/etc/app.json", "key", "list", "member", "y") },
			func() *scrolls.Glyph { return entry("/etc/app.yaml", "key", "list", "member", version) },
			func() *scrolls.Glyph { return applytest.FileGlyph("/srv/made/deep/b", version) },
			func() *scrolls.Glyph { return applytest.LineGlyph("/etc/made", "b") },
		},
	}
	var leaves []*scrolls.Leaf
	for i, make := range all[who] {
		if rapid.IntRange(0, 2).Draw(t, "declared") == 0 {
			continue
		}
		if at := i % 2; len(leaves) <= at {
			leaves = append(leaves, applytest.LeafOf(fmt.Sprint("leaf", i)))
		}
		leaf := leaves[min(i%2, len(leaves)-1)]
		g := make()
		g.Leaf = leaf.Path
		leaf.Glyphs = append(leaf.Glyphs, g)
	}
	return applytest.ScrollOf(leaves...)
}

var hisNumber = regexp.MustCompile(`"his": \d+`)

// write lets somebody write to the host, and to the one without golem. What he writes over
// /etc/motd is drift while that is golem's, so the other host does not have it.
func (h *longHost) write(t applytest.Tester, what int) {
	token := fmt.Sprint("his", len(h.said)+1)
	h.said = append(h.said, token)
	edit := func(path string, change func(text string) string) {
		for _, root := range []string{h.RootDir, h.alone.RootDir} {
			text, err := os.ReadFile(root + path)
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				t.Fatal(err)
			}
			if err := os.WriteFile(root+path, []byte(change(string(text))), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	switch what {
	case 0:
		edit("/etc/hosts", func(text string) string { return text + token + "\n" })
	case 1:
		edit("/etc/hosts", func(text string) string { return token + "\n" + text })
	case 2:
		h.said = h.said[:len(h.said)-1] // the next one writes over it
		edit("/etc/app.json", func(text string) string {
			return hisNumber.ReplaceAllString(text, fmt.Sprintf(`"his": %d`, h.now.UnixNano()%1e6))
		})
	case 3:
		edit("/etc/app.yaml", func(text string) string { return text + token + ": 1\n" })
	case 4:
		edit("/etc/made", func(text string) string { return text + token + "\n" })
	case 5:
		edit("/etc/"+token, func(string) string { return token })
	case 6:
		h.over = append(h.over, token)
		if err := os.WriteFile(h.RootDir+"/etc/motd", []byte(token), 0o644); err != nil {
			t.Fatal(err)
		}
	case 7:
		if _, err := os.Stat(h.RootDir + "/srv/made/deep"); err == nil {
			err = errors.Join(os.MkdirAll(h.alone.RootDir+"/srv/made/deep", 0o755))
			if err != nil {
				t.Fatal(err)
			}
			edit("/srv/made/deep/"+token, func(string) string { return token })
		}
	}
}

// A disturbance is what happens at one call of a run.
type disturbance struct {
	what string
	at   int // the number of the call
	more int
}

func drawDisturbance(t *rapid.T) disturbance {
	return disturbance{
		what: rapid.SampledFrom([]string{"", "", "kill", "full disk", "somebody writes", "interrupt"}).Draw(t, "disturbance"),
		at:   rapid.IntRange(1, 40).Draw(t, "at"), more: rapid.IntRange(0, 7).Draw(t, "more"),
	}
}

// use runs golem once. Unless something disturbs the run, it settles.
func (h *longHost) use(t *rapid.T, o apply.Options, d disturbance) {
	own, err := host.OpenHost(h.RootDir)
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	calls, armed := 0, d.what == "full disk"
	disturb := func(op string) error {
		if !armed {
			return nil
		}
		calls++
		switch {
		case d.what == "full disk" && calls >= d.at && calls <= d.at+d.more:
			return syscall.ENOSPC
		case calls != d.at:
		case d.what == "kill":
			panic(applytest.Death{At: op})
		case d.what == "interrupt":
			cancel()
		case d.what == "somebody writes":
			h.write(t, d.more)
		}
		return nil
	}
	so := state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second, Now: func() time.Time { return h.now }}
	own.Fault = func(op, _ string) error { return disturb(op) }
	so.Fault = disturb
	var journal *state.Journal
	defer func() {
		armed = false
		if why := recover(); why != nil {
			if _, ours := why.(applytest.Death); !ours {
				panic(why)
			}
			t.Logf("killed at call %d", calls)
		}
		if journal != nil {
			_ = journal.Close() // as the kernel does
		}
	}()
	if journal, err = state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), so); err != nil {
		if d.what == "" {
			t.Fatalf("open the journal: %v", err)
		}
		return
	}
	armed = true // nobody would close what a killed open has open
	o.Journal, o.Host, o.HostName, o.Destroy, o.Now = journal, own, "law", o.Scroll == nil && o.Back == nil, so.Now
	o.Approve = func(*plan.Plan) (bool, error) { return true, nil }
	report, err := apply.Run(ctx, o)
	if d.what != "" || o.Back != nil && errors.As(err, new(*revisions.NoTargetError)) {
		return
	}
	if err != nil || report.Partial() {
		t.Fatalf("an undisturbed run of %s: %v %+v", o.Lineage, err, applytest.Failures(report))
	}
}

// event is one thing that happens to the host.
func (h *longHost) event(t *rapid.T) {
	names := []string{"even", "odd"}
	who := rapid.IntRange(0, 1).Draw(t, "scroll")
	o := apply.Options{Lineage: names[who]}
	switch what := rapid.SampledFrom([]string{"apply", "apply", "apply", "destroy", "back", "write", "prune", "clock", "two at once"}).Draw(t, "event"); what {
	case "apply":
		o.Scroll = drawLongScroll(t, who)
		h.use(t, o, drawDisturbance(t))
	case "destroy":
		h.use(t, o, drawDisturbance(t))
	case "back":
		o.Back = &revisions.Back{}
		if numbers := revisionNumbers(h.TempHost, t, o.Lineage); len(numbers) > 0 && rapid.Bool().Draw(t, "to one") {
			o.Back.To = rapid.SampledFrom(numbers).Draw(t, "to")
		}
		h.use(t, o, drawDisturbance(t))
	case "write":
		h.write(t, rapid.IntRange(0, 7).Draw(t, "what"))
	case "prune":
		err := withJournal(h.TempHost, t, func(j *state.Journal) error {
			_, err := admin.Prune(j, h.now.Add(-time.Duration(rapid.IntRange(0, 3).Draw(t, "hours"))*time.Hour), 1)
			return err
		})
		if err != nil && !errors.As(err, new(*admin.UnsettledError)) {
			t.Fatalf("prune: %v", err)
		}
	case "clock":
		h.now = h.now.Add(time.Duration(rapid.IntRange(-48, 48).Draw(t, "hours")) * time.Hour)
	case "two at once":
		both := [2]*scrolls.Scroll{drawLongScroll(t, 0), drawLongScroll(t, 1)}
		var wait sync.WaitGroup
		var errs [2]error
		for i := range both {
			wait.Go(func() { _, errs[i] = h.Apply(both[i], names[i]) })
		}
		wait.Wait()
		if err := errors.Join(errs[:]...); err != nil {
			t.Fatalf("two at once: %v", err)
		}
	}
	h.now = h.now.Add(time.Minute)
}

// TestLawDestroyRestoresTheHostAfterLongUse: whatever happened to a host in its life with golem, destroy gives it back with all that others
// wrote.
func TestLawDestroyRestoresTheHostAfterLongUse(t *testing.T) {
	applytest.TryLawIn(t, 8, func(t *rapid.T, met *struct{ writesOverGolemsFile, writesBesideGolemsLine bool }) {
		for range 3 {
			h := newLongHost(t)
			for range rapid.IntRange(1, 7).Draw(t, "events") {
				h.event(t)
			}
			if rapid.Bool().Draw(t, "somebody writes before the end") {
				met.writesOverGolemsFile = met.writesOverGolemsFile || strings.HasPrefix(h.read(t, "/etc/motd"), "v")
				met.writesBesideGolemsLine = met.writesBesideGolemsLine || strings.Contains(h.read(t, "/etc/hosts"), "10.0.0.")
				h.write(t, 0)
				h.write(t, 6)
			}
			for _, name := range rapid.Permutation([]string{"even", "odd"}).Draw(t, "last") {
				h.use(t, apply.Options{Lineage: name}, disturbance{})
			}
			h.NoTemps(t)
			h.CheckJournal(t)
			h.holdsAllOf(t)
			if diff := applytest.Compare(h.alone.Fingerprint(t, false), h.Fingerprint(t, false)); diff != "" {
				t.Fatalf("it is not as without golem:\n%s\n%s", diff, h.texts())
			}
			h.Remove()
			h.alone.Remove()
		}
	})
}

func (h *longHost) read(t applytest.Tester, path string) string {
	text, err := os.ReadFile(h.RootDir + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// holdsAllOf fails unless all that others wrote over /etc/motd is there or kept, but for what they wrote over
// themselves. It then leaves the file to neither host.
func (h *longHost) holdsAllOf(t applytest.Tester) {
	text := h.read(t, "/etc/motd")
	if n := len(h.over); n > 0 && text != h.over[n-1] && !slices.Contains(h.Backups(t), h.over[n-1]) {
		t.Fatalf("%s is neither in /etc/motd, which says %q, nor kept", h.over[n-1], text)
	}
	if text != longFiles["/etc/motd"] && !slices.Contains(h.over, text) {
		t.Fatalf("/etc/motd says %q", text)
	}
	if err := errors.Join(os.Remove(h.RootDir+"/etc/motd"), os.Remove(h.alone.RootDir+"/etc/motd")); err != nil {
		t.Fatal(err)
	}
}

// texts are the edited files as they are, and as they were to be.
func (h *longHost) texts() string {
	var all []string
	for _, name := range slices.Sorted(func(yield func(string) bool) {
		for name := range longFiles {
			if !yield(name) {
				return
			}
		}
	}) {
		is, _ := os.ReadFile(h.RootDir + name)
		want, _ := os.ReadFile(h.alone.RootDir + name)
		if string(is) != string(want) {
			all = append(all, fmt.Sprintf("%s is\n%s\nand was to be\n%s", name, is, want))
		}
	}
	return strings.Join(all, "\n")
}
