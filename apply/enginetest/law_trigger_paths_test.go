package enginetest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// watchedPaths are the triggers of the law's services, one each. /etc/linked leads to /etc/nginx2.
var watchedPaths = []string{
	"/etc/nginx", "/etc/nginx2", "/etc/nginx/sites/", "/etc/nginx/main.conf", "/etc/nginx/sites/a", "/etc/ng",
	"/srv", "/srv/app/lib", "/srv/app/conf", "/srv/app/bin", "/srv/checkout", "/srv/shared",
}

// pathGlyphs returns a version (0, 1 or 2) of a glyph of each kind that declares a path in a file tree.
func pathGlyphs(version int) []*scrolls.Glyph {
	text := fmt.Sprint("v", version)
	return []*scrolls.Glyph{
		applytest.FileGlyph("/etc/nginx/sites/a", text),
		applytest.FileGlyph("/etc/nginx2/file", text),
		applytest.Glyph("file", scrolls.Attrs{"path": "/etc/nginx/sites/old", "ensure": "absent"}),
		applytest.Glyph("link", scrolls.Attrs{"path": "/etc/nginx/sites/b", "target": text}),
		applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/nginx", "mode": []string{"0700", "0750", "0755"}[version]}),
		applytest.LineGlyph("/etc/nginx/main.conf", text),
		applytest.LineGlyph("/etc/linked/other.conf", text),
		applytest.Glyph("region", scrolls.Attrs{"path": "/etc/nginx/main.conf", "name": "r", "content": "# " + text + "\n"}),
		applytest.Glyph("entry", scrolls.Attrs{"path": "/etc/nginx2/a.json", "key": []any{"k"}, "value": text}),
		applytest.Archive("/srv/app", applytest.LawArchives[version], nil),
		applytest.Glyph("git", scrolls.Attrs{"path": "/srv/checkout", "source": "/repo", "version": []string{"main", fake.OlderCommit}[version%2]}),
		applytest.Glyph("access", scrolls.Attrs{"path": "/srv/shared", "user": "4711", "perms": []string{"r", "rw", "rx"}[version]}),
	}
}

// A watchingHost has a running service for each of watchedPaths, and notes their restarts.
type watchingHost struct {
	*applytest.UnitHost
	t         *rapid.T
	restarted map[string]bool
	probe     func() error // the program `probe`
}

func newWatchingHost(t *rapid.T) *watchingHost {
	h := &watchingHost{UnitHost: applytest.NewUnitHost(t), t: t, restarted: map[string]bool{}}
	for name, text := range map[string]string{
		"/etc/nginx/main.conf": "found\n", "/etc/nginx/sites/old": "old\n", "/etc/nginx2/other.conf": "found\n", "/srv/shared": "",
	} {
		h.WriteFile(t, name, text)
	}
	if err := os.Symlink("nginx2", h.RootDir+"/etc/linked"); err != nil {
		t.Fatal(err)
	}
	pathOfUnit := map[string]string{}
	for i, p := range watchedPaths {
		unit := fmt.Sprintf("w%d.service", i)
		pathOfUnit[unit] = p
		h.WriteFile(t, applytest.LibUnits+unit, applytest.UnitFiles["web.service"])
		h.Ctl("daemon-reload")
		h.Ctl("start", unit)
	}
	h.Arrange = func(opened *host.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		bySystemd := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			last := c.Argv[len(c.Argv)-1]
			switch {
			case last == "probe":
				return host.Output{}, h.probe()
			case c.Argv[0] == "git":
				answer := fake.Git(h.RootDir+c.Dir, c.Argv[1:])
				if answer.Code != 0 {
					return host.Output{}, &host.CommandError{Argv: c.Argv, Code: answer.Code, Err: os.ErrInvalid}
				}
				return host.Output{Stdout: []byte(answer.Out)}, nil
			case slices.Contains(c.Argv, "restart") && pathOfUnit[last] != "":
				h.restarted[pathOfUnit[last]] = true
			}
			return bySystemd(ctx, c)
		}
	}
	return h
}

// drawScroll draws the glyphs that differ from the given ones, which are replaced by the result.
func (h *watchingHost) drawScroll(versions []int) *scrolls.Scroll {
	for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(versions)-1), 1, 4).Draw(h.t, "glyphs") {
		versions[i] = rapid.IntRange(-1, 2).Draw(h.t, "version")
	}
	var glyphs []*scrolls.Glyph
	for i, version := range versions {
		if version >= 0 {
			glyphs = append(glyphs, pathGlyphs(version)[i])
		}
	}
	for i, p := range watchedPaths {
		glyphs = append(glyphs, applytest.Service(fmt.Sprint("w", i), "restart_on", []any{p}))
	}
	return applytest.Once(glyphs...)
}

// changedSince returns the watched paths at or beneath which the host differs from a fingerprint.
func (h *watchingHost) changedSince(before map[string]string) map[string]bool {
	now, changed := h.Fingerprint(h.t, false), map[string]bool{}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(now))) {
		for _, p := range watchedPaths {
			if before[name] != now[name] && strings.HasPrefix("/"+strings.TrimPrefix(name, "/")+"/", strings.TrimSuffix(p, "/")+"/") {
				changed[p] = true
			}
		}
	}
	return changed
}

func (h *watchingHost) hasRestarted(when string, want map[string]bool) {
	if !maps.Equal(h.restarted, want) {
		h.t.Fatalf("%s fired %v, but changed %v", when, slices.Sorted(maps.Keys(h.restarted)), slices.Sorted(maps.Keys(want)))
	}
	clear(h.restarted)
}

func TestLawAPathFiresExactlyWhenAGlyphChangesSomethingAtOrBeneathIt(t *testing.T) {
	applytest.TryLaw(t, 45, func(t *rapid.T) {
		h := newWatchingHost(t)
		versions := rapid.SliceOfN(rapid.IntRange(-1, 2), len(pathGlyphs(0)), len(pathGlyphs(0))).Draw(t, "versions")
		found := h.Fingerprint(t, false)
		h.MustApply(t, h.drawScroll(versions))
		h.hasRestarted("the first apply", h.changedSince(found))

		before, next := h.Fingerprint(t, false), h.drawScroll(versions)
		var changed map[string]bool
		applied := func() {
			changed = h.changedSince(before)
			h.hasRestarted("the apply", changed)
		}
		var err error
		switch way := rapid.SampledFrom([]string{"golem rollback", "a failed leaf", "no confirmation"}).Draw(t, "undo"); way {
		case "golem rollback":
			if applytest.Changes(h.MustApply(t, next)) == "" {
				return
			}
			applied()
			_, err = h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
		case "a failed leaf":
			h.probe = func() error { applied(); return toldToFail("probe") }
			_, err = h.Apply(probed(next), "run")
		default:
			if _, err = h.Unconfirmed(next, nil); err == nil {
				if applied(); len(changed) > 0 {
					_, err = h.TakenBack(nil)
				}
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		h.hasRestarted("the undo", changed)
	})
}

func TestTheKeyOfEveryKindWithAPathNamesThatPath(t *testing.T) {
	for _, kind := range port.Kinds() {
		hasPath := slices.ContainsFunc(kind.Attrs, func(a scrolls.Attr) bool { return a.Name == "path" })
		if !hasPath || kind.Name == "fstab" {
			continue
		}
		if key := kind.KeyOf(scrolls.Attrs{"path": "/a:b"}); triggers.PathOf(key) != "/a:b" {
			t.Errorf("no path in a trigger would fire for %s", key)
		}
	}
}
