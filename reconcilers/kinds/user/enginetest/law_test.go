package enginetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/apply"
	"golem/e2e/steady"
	"golem/plan"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// printUsers is the fingerprint, without the times of what the tools rewrite, which tell their
// text instead.
func printUsers(h *applytest.UserHost, t applytest.Tester) map[string]string {
	prints := h.Fingerprint(t, true)
	for name, text := range prints {
		if accountFile.MatchString(name) {
			content, err := os.ReadFile(h.RootDir + name)
			if err != nil {
				t.Fatal(err)
			}
			prints[name] = clockTime.ReplaceAllString(text, "") + "\n" + string(content)
		}
	}
	return prints
}

var (
	accountFile = regexp.MustCompile(`^/etc/(passwd|shadow|group|gshadow|subuid|subgid)$`)
	clockTime   = regexp.MustCompile(` mtime [0-9]+`)
)

// drawUserScroll draws users, groups and files that belong to them, in one leaf or two.
func drawUserScroll(t *rapid.T) *scrolls.Scroll {
	one, two := applytest.LeafOf("one"), applytest.LeafOf("two")
	add := func(g *scrolls.Glyph) {
		leaf := one
		if rapid.Bool().Draw(t, "leaf of "+string(g.Key)) {
			leaf = two
		}
		g.Leaf = leaf.Path
		leaf.Glyphs = append(leaf.Glyphs, g)
	}
	groups := []any{"sudo", "users"}
	if rapid.Bool().Draw(t, "declares crew") {
		g := applytest.Glyph("group", scrolls.Attrs{"name": "crew"})
		g.Leaf = one.Path
		one.Glyphs = append(one.Glyphs, g)
		groups = append(groups, "crew")
	}
	var there []any
	catLives := false
	for i, name := range []string{"ada", "bob", "cat", "dan"} {
		if rapid.IntRange(0, 2).Draw(t, "declares "+name) == 0 {
			continue
		}
		there = append(there, name)
		attrs := drawUserAttrs(t, name, 600+i, groups)
		catLives = catLives || name == "cat" && attrs["ensure"] == nil
		add(applytest.Glyph("user", attrs))
	}
	for _, p := range []string{"/srv/x", "/srv/deep/y", "/home/ada/notes", "/home/cat/.profile", "/home/cat/.config/deep/z"} {
		// What stands in the place of the skeleton's goes with its user: it would be found
		// otherwise if it came before.
		if p == "/home/cat/.profile" && !catLives {
			continue
		}
		if rapid.IntRange(0, 2).Draw(t, p) == 0 {
			a := scrolls.Attrs{"path": p, "content": rapid.SampledFrom([]string{"", "x\n"}).Draw(t, "content")}
			if len(there) > 0 && rapid.Bool().Draw(t, "owned") {
				a["owner"] = rapid.SampledFrom(there).Draw(t, "owner")
			}
			if rapid.Bool().Draw(t, "grouped") {
				a["group"] = rapid.SampledFrom(groups).Draw(t, "group")
			}
			g := applytest.Glyph("file", a)
			g.Leaf = two.Path
			two.Glyphs = append(two.Glyphs, g)
		}
	}
	if rapid.Bool().Draw(t, "declares fay") { // a system user, whose home only another glyph makes
		const home = "/run/fay"
		comment := rapid.SampledFrom([]string{"one", "two"}).Draw(t, "fay comment")
		fay := scrolls.Attrs{"name": "fay", "uid": json.Number("604"), "system": true, "home": home, "comment": comment}
		glyphs := []*scrolls.Glyph{applytest.Glyph("user", fay), applytest.Glyph("directory", scrolls.Attrs{"path": home})}
		if rapid.Bool().Draw(t, "fay's home comes first") {
			slices.Reverse(glyphs)
		}
		for _, g := range glyphs[:rapid.IntRange(1, 2).Draw(t, "glyphs for fay")] {
			g.Leaf = one.Path
			one.Glyphs = append(one.Glyphs, g)
		}
	}
	if rapid.Bool().Draw(t, "declares gus") { // a system user, whose home golem makes
		g := applytest.Glyph("user", scrolls.Attrs{"name": "gus", "uid": json.Number("605"), "system": true, "home": "/srv/jobs/gus"})
		g.Leaf = two.Path
		two.Glyphs = append(two.Glyphs, g)
	}
	leaves := slices.DeleteFunc([]*scrolls.Leaf{one, two}, func(l *scrolls.Leaf) bool { return len(l.Glyphs) == 0 })
	return applytest.ScrollOf(leaves...)
}

func drawUserAttrs(t *rapid.T, name string, uid int, groups []any) scrolls.Attrs {
	if rapid.IntRange(0, 6).Draw(t, name+" absent") == 0 {
		return scrolls.Attrs{"name": name, "ensure": "absent"}
	}
	a := scrolls.Attrs{"name": name, "uid": json.Number(fmt.Sprint(uid))}
	maybe := func(attr string, values ...any) {
		if i := rapid.IntRange(-len(values), len(values)-1).Draw(t, name+" "+attr); i >= 0 {
			a[attr] = values[i]
		}
	}
	maybe("comment", "one", "two")
	maybe("shell", "/bin/sh", "/bin/bash")
	maybe("groups", []any{}, groups[:1], groups[1:], groups)
	if a["groups"] != nil {
		maybe("exclusive", true)
	}
	maybe("expires", "2031-12-31")
	maybe("locked", true)
	maybe("password", "$6$salt$hash")
	if name == "dan" {
		a["home"] = "/srv/deep/homes/dan" // below what golem makes on the way
	}
	if name == "cat" { // whose home golem makes
		maybe("authorized_keys", []any{applytest.LawKeyText + "one"}, []any{applytest.LawKeyText + "one", applytest.LawKeyText + "two"})
	}
	// A later lock beside keys needs expires. DrawUsers may give keys to ada and bob.
	mayHaveKeys := a["authorized_keys"] != nil || name == "ada" || name == "bob"
	if a["locked"] != nil && mayHaveKeys && a["expires"] == nil {
		a["expires"] = "never"
	}
	return a
}

// runUsers applies a scroll; what is refused, or rolled back, must leave no trace.
func runUsers(h *applytest.UserHost, t *rapid.T, s *scrolls.Scroll) bool {
	t.Logf("apply %s", applytest.Describe(s))
	was := printUsers(h, t)
	r, err := h.Apply(s, "run")
	var wrong *scrolls.Diagnostics
	switch {
	case errors.As(err, &wrong):
		if diff := applytest.Compare(was, printUsers(h, t)); diff != "" {
			t.Fatalf("refused, and changed:\n%v\n%s", err, diff)
		}
		return false
	case err != nil || r.Partial():
		t.Fatalf("%v %+v\n%s", err, applytest.Failures(r), applytest.PlanText(t, r.Plan))
	}
	if again, err := h.Apply(s, "run"); err != nil || !again.Plan.Empty() {
		t.Fatalf("a second run finds something to do: %v\n%s", err, applytest.PlanText(t, again.Plan))
	}
	return true
}

func sameUsers(h *applytest.UserHost, t applytest.Tester, what string, want map[string]string) {
	if diff := applytest.Compare(want, printUsers(h, t)); diff != "" {
		t.Fatalf("%s:\n%s", what, diff)
	}
}

func TestLawUsersAreUndoneExactly(t *testing.T) {
	applytest.UserLaw(t, func(t *rapid.T) {
		h := applytest.NewUserHost(t)
		defer h.Remove()
		if err := applytest.DrawUsers(t)(h); err != nil {
			t.Fatal(err)
		}
		found := printUsers(h, t)
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			runUsers(h, t, drawUserScroll(t))
		}
		runUsers(h, t, nil)
		sameUsers(h, t, "destroy did not give the host back", found)
		h.CheckJournal(t)
	})
}

func TestLawUsersAreTheSameWhateverScrollsWereAppliedBefore(t *testing.T) {
	applytest.UserLaw(t, func(t *rapid.T) {
		before := applytest.DrawUsers(t)
		a, b := applytest.NewUserHost(t), applytest.NewUserHost(t)
		defer a.Remove()
		defer b.Remove()
		if err := errors.Join(before(a), before(b)); err != nil {
			t.Fatal(err)
		}
		for range rapid.IntRange(1, 2).Draw(t, "runs") {
			runUsers(a, t, drawUserScroll(t))
		}
		last := drawUserScroll(t)
		if !runUsers(a, t, last) || !runUsers(b, t, last) {
			t.Skip("refused")
		}
		if diff := applytest.Compare(anyOrder(printUsers(b, t)), anyOrder(printUsers(a, t))); diff != "" {
			t.Fatalf("what came before it shows:\n%s", diff)
		}
	})
}

// anyOrder is a fingerprint in which lines and members of the account files have no order:
// who came first stands first.
func anyOrder(prints map[string]string) map[string]string {
	for name, text := range prints {
		switch {
		case accountFile.MatchString(name):
			lines := strings.Split(text, "\n")[1:]
			for i, line := range lines {
				if f := strings.Split(line, ":"); len(f) == 4 {
					list := strings.Split(f[3], ",")
					slices.Sort(list)
					lines[i] = strings.Join(append(f[:3], strings.Join(list, ",")), ":")
				}
			}
			slices.Sort(lines)
			prints[name] = strings.Join(lines, "\n")
		default:
			prints[name] = clockTime.ReplaceAllString(text, "")
		}
	}
	return prints
}

// What somebody does to a user beside golem stays when golem's part goes.
func TestLawUsersKeepManualChangesAfterAnUndo(t *testing.T) {
	applytest.UserLaw(t, func(t *rapid.T) {
		h := applytest.NewUserHost(t)
		defer h.Remove()
		before := applytest.DrawUsers(t)
		if err := before(h); err != nil {
			t.Fatal(err)
		}
		twin := applytest.NewUserHost(t)
		defer twin.Remove()
		if err := before(twin); err != nil {
			t.Fatal(err)
		}
		if !runUsers(h, t, drawUserScroll(t)) {
			t.Skip("refused")
		}
		for _, host := range []*applytest.UserHost{h, twin} {
			for _, argv := range [][]string{{"groupadd", "--gid", "900", "theirs"}, {"useradd", "--system", "--uid", "900", "--gid", "theirs", "eve"}, {"gpasswd", "--add", "eve", "sudo"}, {"gpasswd", "--add", "root", "theirs"}} {
				if a, _, err := host.Accounts.Run(argv...); err != nil || a.Code != 0 {
					t.Fatal(a.Err, err)
				}
			}
		}
		runUsers(h, t, drawUserScroll(t))
		runUsers(h, t, nil)
		if diff := applytest.Compare(anyOrder(printUsers(twin, t)), anyOrder(printUsers(h, t))); diff != "" {
			t.Fatalf("a human's part is gone, or golem's is not:\n%s", diff)
		}
	})
}

// killedAt applies a scroll with a golem that dies at its n-th change, or at the n-th file
// that a tool writes, with the tool; or whose tool dies there alone. It says where; "" if
// the run ended before.
func killedAt(h *applytest.UserHost, t applytest.Tester, s *scrolls.Scroll, n int, way string) (at string) {
	host, err := theHost.OpenHost(h.RootDir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	h.Arrange(host)
	calls, armed := 0, false
	strike := func(what string) {
		if calls++; armed && calls == n {
			at = way + ": " + what
			panic(applytest.Death{At: what})
		}
	}
	so := state.Options{Root: h.RootDir}
	if way != "tool" {
		host.Fault = func(op, path string) error { strike(op + " " + path); return nil }
		so.Fault = func(op string) error { strike("journal " + op); return nil }
		h.Accounts.Step = func(file string) error { strike("tool " + file); return nil }
	} else {
		h.Accounts.Step = func(file string) error {
			if calls++; calls == n {
				at = way + ": " + file
				return errors.New("signal: killed")
			}
			return nil
		}
	}
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), so)
	if err != nil {
		t.Fatal(err)
	}
	calls, armed = 0, true
	defer func() {
		armed, h.Accounts.Step = false, nil
		why := recover()
		if _, ours := why.(applytest.Death); why != nil && !ours {
			panic(why)
		}
		_ = journal.Close() // as the kernel does
	}()
	_, _ = apply.Run(context.Background(), apply.Options{
		Scroll: s, Lineage: "run", Journal: journal, Host: host, HostName: "law", Destroy: s == nil,
		Approve: func(*plan.Plan) (bool, error) { return true, nil },
	})
	return at
}

func TestLawUsersRecoverFromACrash(t *testing.T) {
	applytest.UserLaw(t, func(t *rapid.T) {
		h := applytest.NewUserHost(t)
		defer h.Remove()
		if err := applytest.DrawUsers(t)(h); err != nil {
			t.Fatal(err)
		}
		found := printUsers(h, t)
		runUsers(h, t, drawUserScroll(t))
		second := drawUserScroll(t)
		if rapid.IntRange(0, 2).Draw(t, "destroy") == 0 {
			second = nil
		}
		at := killedAt(h, t, second, rapid.IntRange(1, 60).Draw(t, "n"), rapid.SampledFrom([]string{"golem", "tool"}).Draw(t, "way"))
		t.Logf("%s: killed at %s", applytest.Describe(second), at)
		runUsers(h, t, second)
		runUsers(h, t, nil)
		sameUsers(h, t, "destroy after "+at+" did not give the host back", found)
		h.CheckJournal(t)
	})
}

// A failure at every single change leaves a leaf as it was, or as it is to be.
func TestLawUsersAreRolledBackAfterAFailure(t *testing.T) {
	applytest.UserLaw(t, func(t *rapid.T) {
		h := applytest.NewUserHost(t)
		defer h.Remove()
		if err := applytest.DrawUsers(t)(h); err != nil {
			t.Fatal(err)
		}
		found := printUsers(h, t)
		runUsers(h, t, drawUserScroll(t))
		next := drawUserScroll(t)
		for _, leaf := range next.Leaves {
			leaf.Policy.Retry.MaxAttempts = 1
		}
		calls, n := 0, rapid.IntRange(1, 60).Draw(t, "n")
		fault := rapid.SampledFrom([]error{unix.EIO, unix.ENOSPC}).Draw(t, "fault")
		r, err := h.ApplyWith(next, "run", func(op, path string) error {
			if calls++; calls == n && !strings.HasPrefix(op, "journal") {
				t.Logf("%v at %s %s", fault, op, path)
				return fault
			}
			return nil
		})
		t.Logf("%v %+v", err, applytest.Failures(r))
		runUsers(h, t, next)
		runUsers(h, t, nil)
		sameUsers(h, t, "destroy did not give the host back", found)
		h.CheckJournal(t)
	})
}

// A user that waits for the last wave stays where its leaf failed.
func TestAUserIsNotRemovedIfItsPartOfTheScrollFails(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	h := applytest.NewUserHost(t)
	defer h.Remove()
	user := applytest.Glyph("user", scrolls.Attrs{"name": "ada"})
	owned := applytest.Glyph("file", scrolls.Attrs{"path": "/srv/hers", "content": "x", "owner": "ada"})
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("accounts", user), applytest.LeafOf("files", owned)), "run"); err != nil {
		t.Fatal(err)
	}
	next := applytest.LeafOf("accounts", applytest.FileGlyph("/srv/other", "x"))
	next.Policy.Retry.MaxAttempts = 1
	r, err := h.ApplyWith(applytest.ScrollOf(next, applytest.LeafOf("files", applytest.FileGlyph("/srv/more", "x"))), "run", func(op, path string) error {
		if path == "/srv/other" {
			return unix.EIO
		}
		return nil
	})
	if err != nil || !r.Partial() {
		t.Fatalf("%v %s", err, r.Outcome)
	}
	if !strings.Contains(applytest.PlanText(t, r.Plan), "user:ada") {
		t.Fatalf("the plan does not have ada go:\n%s", applytest.PlanText(t, r.Plan))
	}
	passwd, err := os.ReadFile(h.RootDir + "/etc/passwd")
	if err != nil || !strings.Contains(string(passwd), "ada:") {
		t.Fatalf("ada is gone, though her leaf failed: %v\n%s", err, passwd)
	}
	if _, err := h.Apply(nil, "run"); err != nil {
		t.Fatal(err)
	}
	if passwd, err = os.ReadFile(h.RootDir + "/etc/passwd"); err != nil || strings.Contains(string(passwd), "ada:") {
		t.Fatalf("ada is still there: %v\n%s", err, passwd)
	}
}

// TestRollingBackAUserKeepsTheSSHKeysThatItsHomeAlreadyHad: the home was there before the step, without its user.
func TestRollingBackAUserKeepsTheSSHKeysThatItsHomeAlreadyHad(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	for name, before := range map[string]func(h *applytest.UserHost){
		"a new user": func(*applytest.UserHost) {},
		"a user that golem had removed": func(h *applytest.UserHost) {
			h.WriteFile(t, "/etc/passwd", h.ReadFile(t, "/etc/passwd")+"ada:x:600:100::/home/ada:/bin/sh\n")
			if r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("user", scrolls.Attrs{"name": "ada", "ensure": "absent"}))), "run"); err != nil || r.Partial() {
				t.Fatal(err, applytest.Failures(r))
			}
		},
	} {
		h := applytest.NewUserHost(t)
		defer h.Remove()
		h.WriteFile(t, "/home/ada/.ssh/authorized_keys", "# hers\n")
		before(h)
		was := printUsers(h, t)
		leaf := applytest.LeafOf("one", applytest.Glyph("user", scrolls.Attrs{"name": "ada", "authorized_keys": []any{applytest.LawKeyText + "one"}}), applytest.FileGlyph("/srv/other", "x"))
		r, err := h.ApplyWith(applytest.ScrollOf(leaf), "run", func(_, path string) error {
			if path == "/srv/other" {
				return unix.ENOSPC
			}
			return nil
		})
		if err != nil || !r.Partial() {
			t.Fatalf("%s: %v %s", name, err, r.Outcome)
		}
		sameUsers(h, t, name+" was rolled back to another host", was)
	}
}

func TestANewUserCannotHaveTheUIDOfAUserBeingRestored(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	h := applytest.NewUserHost(t)
	defer h.Remove()
	h.WriteFile(t, "/etc/passwd", h.ReadFile(t, "/etc/passwd")+"bob:x:600:100::/home/bob:/bin/sh\n")
	if r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("user", scrolls.Attrs{"name": "bob", "ensure": "absent"}))), "run"); err != nil || r.Partial() {
		t.Fatal(err, applytest.Failures(r))
	}
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("user", scrolls.Attrs{"name": "ada", "uid": json.Number("600")}))), "run")
	if !errors.As(err, new(*scrolls.Diagnostics)) || !strings.Contains(err.Error(), "bob comes back") {
		t.Errorf("%T: %v", err, err)
	}
}

func TestARemovedUserIsRestoredOnceItsUIDIsFreeAgain(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	old := func() *scrolls.Glyph {
		return applytest.Glyph("user", scrolls.Attrs{"name": "bob", "ensure": "absent"})
	}
	next := func() *scrolls.Glyph {
		return applytest.Glyph("user", scrolls.Attrs{"name": "ada", "uid": json.Number("600")})
	}
	for _, both := range []*scrolls.Leaf{applytest.LeafOf("one", old(), next()), applytest.LeafOf("one", next(), old())} {
		h := applytest.NewUserHost(t)
		defer h.Remove()
		h.WriteFile(t, "/etc/passwd", h.ReadFile(t, "/etc/passwd")+"bob:x:600:100::/home/bob:/bin/sh\n")
		found := printUsers(h, t)
		for _, s := range []*scrolls.Scroll{applytest.ScrollOf(applytest.LeafOf("one", old())), applytest.ScrollOf(both), nil} {
			r, err := h.Apply(s, "run")
			if err != nil || r.Partial() {
				t.Fatal(err, applytest.Failures(r))
			}
			if said := applytest.PlanText(t, r.Plan); s == nil && !strings.Contains(said, "comes back with the uid 600") {
				t.Errorf("the plan says\n%s", said)
			}
		}
		sameUsers(h, t, "destroy did not give the host back", found)
	}
}

// TestAHomeRecreatedByARollbackIsStillRemovedLater: the file's leaf is rolled back after another leaf has removed the user.
func TestAHomeRecreatedByARollbackIsStillRemovedLater(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	h := applytest.NewUserHost(t)
	defer h.Remove()
	found := printUsers(h, t)
	if r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("user", scrolls.Attrs{"name": "cat"})), applytest.LeafOf("two", applytest.FileGlyph("/home/cat/x", "x"))), "run"); err != nil || r.Partial() {
		t.Fatal(err, applytest.Failures(r))
	}
	r, err := h.ApplyWith(applytest.ScrollOf(applytest.LeafOf("one"), applytest.LeafOf("two", applytest.FileGlyph("/other", "x"))), "run", func(_, path string) error {
		if path == "/other" {
			return unix.ENOSPC
		}
		return nil
	})
	if err != nil || !r.Partial() || h.ReadFile(t, "/home/cat/x") != "x" {
		t.Fatal(err, r.Outcome)
	}
	if r, err := h.Apply(nil, "run"); err != nil || r.Partial() {
		t.Fatal(err, applytest.Failures(r))
	}
	sameUsers(h, t, "destroy did not give the host back", found)
	h.CheckJournal(t)
}
