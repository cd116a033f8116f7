package applytest

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// The paths and contents of random trees and scrolls. There are few, so that they often collide.
var (
	lawDirs  = []string{"/etc", "/etc/app.d", "/srv", "/srv/deep", "/srv/deep/er"}
	LawFiles = []string{
		"/etc/motd", "/etc/hosts", "/etc/app.d/one", "/etc/app.d/a name", "/srv/data", "/srv/deep/er/x",
		"/srv/deep/y", "/new/made/z", "/new/w", "/etc/link",
	}
	LawLines    = []string{"one", "two", "10.0.0.5 db", "#comment", "a.b*[c]$"} // "two" can replace "tea" or "ten" without changing a file's size
	lawContents = []string{
		"", "\n", "a", "one\n", "one\ntwo\n", "one\r\ntwo\r\n", "x\ry\n", "a\r", "\xef\xbb\xbfone\n", "\xef\xbb\xbf",
		"caf\xe9\n", "nul\x00byte", "two\none", "one\none\n", "\r\n", "tea\nten\none\ntwo\none\n10.0.0.9 old\n",
		"a\n# BEGIN golem web\nfound\n# END golem web\nz", "# BEGIN golem db\nno end\n", strings.Repeat("large line of text\n", 6000),
	}
	// Paths of structured files, which both entry and file glyphs use.
	lawTrees = []string{"/etc/app.json", "/srv/deep/conf.json", "/etc/app.d/app.yaml"}
	lawYAMLs = []string{
		"", "# none\n", "a: 1", "a:\n    b: [1, 2] # c\nl:\n- x\n", "\xef\xbb\xbfl: []\r\na:\r\n  c: |\r\n    x\r\nn: 1\r\n",
		"---\nn: 1e3\nnew:\n  old: &x {b: \"q\"}\nz: *x\n",
	}
	lawJSONs = []string{
		"", "{}", "{ }\n", `{"a":1}`, "{\n\t\"a\": {\"b\": [1, 2]}, // c\n\t\"l\": [\n\t\t\"x\",\n\t],\n}\n",
		"\xef\xbb\xbf{\r\n  \"l\": [],\r\n  \"a\": {\r\n  }\r\n}\r\n", "{\"n\": 1e3, \"a\": {\"b\": \"caf\xe9\"}} // end",
	}
	strangeNames = []string{"new\nline", "bad\xff\xfeutf8", "sp ace", "-dash", "*"}
)

// A TreePlan is a random tree that can be built twice.
type TreePlan struct {
	Steps []func(root string) error
}

// Build creates the tree below root.
func (p *TreePlan) Build(root string) error {
	for _, step := range p.Steps {
		if err := step(root); err != nil {
			return err
		}
	}
	return nil
}

// DrawTree draws a host's initial file tree.
func DrawTree(t *rapid.T) *TreePlan {
	p := &TreePlan{}
	add := func(step func(root string) error) { p.Steps = append(p.Steps, step) }
	for _, dir := range lawDirs {
		if dir != "/etc" && rapid.Bool().Draw(t, "no "+dir) {
			continue
		}
		mode := rapid.SampledFrom([]uint32{0o755, 0o700, 0o750, 0o2755, 0o1755}).Draw(t, "mode "+dir)
		add(func(root string) error {
			if err := os.MkdirAll(root+dir, 0o755); err != nil {
				return err
			}
			return unix.Chmod(root+dir, mode)
		})
	}
	for _, file := range LawFiles {
		DrawNode(t, p, file)
	}
	for _, file := range lawTrees {
		drawTreeFile(t, p, file)
	}
	for _, name := range strangeNames {
		if rapid.IntRange(0, 3).Draw(t, "strange") == 0 {
			add(func(root string) error { return os.WriteFile(filepath.Join(root, "etc", name), []byte(name), 0o600) })
		}
	}
	return p
}

// DrawNode adds a random file, a link or nothing at one path of the tree p.
func DrawNode(t *rapid.T, p *TreePlan, file string) {
	kind := rapid.SampledFrom([]string{"none", "none", "file", "file", "file", "hard", "link", "dangling", "chain"}).Draw(t, file)
	if kind == "none" {
		return
	}
	content := rapid.SampledFrom(lawContents).Draw(t, "content")
	mode := rapid.SampledFrom([]uint32{0o644, 0o600, 0o755, 0o4755, 0o2711, 0o444, 0}).Draw(t, "mode")
	xattr := rapid.IntRange(0, 4).Draw(t, "xattr") == 0
	acl := rapid.IntRange(0, 4).Draw(t, "acl") == 0
	uid := rapid.SampledFrom([]int{0, 0, 1000, 4711}).Draw(t, "uid")
	mtime := time.Unix(rapid.Int64Range(1e9, 1.7e9).Draw(t, "mtime"), rapid.Int64Range(0, 999999999).Draw(t, "ns"))
	p.Steps = append(p.Steps, func(root string) error {
		at := root + file
		if _, err := os.Stat(filepath.Dir(at)); err != nil {
			return nil // skip a path whose parent is missing
		}
		switch kind {
		case "link":
			return os.Symlink("/etc/hosts", at)
		case "dangling":
			return os.Symlink("../nowhere/at-all", at)
		case "chain":
			return os.Symlink("motd", at)
		}
		return buildFile(at, content, kind == "hard", mode, xattr, acl, uid, mtime)
	})
}

// treeTexts returns the sample contents for a YAML or JSON file.
func treeTexts(file string) []string {
	if strings.HasSuffix(file, ".yaml") {
		return lawYAMLs
	}
	return lawJSONs
}

// drawTreeFile may add a random YAML or JSON file, which is created only if its directory exists.
func drawTreeFile(t *rapid.T, p *TreePlan, file string) {
	if rapid.Bool().Draw(t, "no "+file) {
		return
	}
	content := rapid.SampledFrom(treeTexts(file)).Draw(t, "text")
	mtime := time.Unix(rapid.Int64Range(1e9, 1.7e9).Draw(t, "mtime"), 0)
	p.Steps = append(p.Steps, func(root string) error {
		if _, err := os.Stat(filepath.Dir(root + file)); err != nil {
			return nil
		}
		return buildFile(root+file, content, false, 0o640, false, false, 0, mtime)
	})
}

func buildFile(at, content string, hard bool, mode uint32, xattr, acl bool, uid int, mtime time.Time) error {
	if err := os.WriteFile(at, []byte(content), 0o600); err != nil {
		return err
	}
	if hard {
		if err := os.Link(at, at+".twin"); err != nil {
			return err
		}
	}
	if os.Geteuid() == 0 {
		if err := os.Chown(at, uid, uid); err != nil {
			return err
		}
	} else {
		mode |= 0o600 // an ordinary user must be able to read the original, and to edit the file by hand
	}
	if xattr {
		if err := unix.Setxattr(at, "user.law", []byte{1, 0, 2}, 0); err != nil {
			return err
		}
	}
	if acl { // user::rw-, user:1234:r--, group::r--, mask::r--, other::---
		value := []byte{2, 0, 0, 0, 1, 0, 6, 0, 255, 255, 255, 255, 2, 0, 4, 0, 0xd2, 4, 0, 0, 4, 0, 4, 0, 255, 255, 255, 255, 16, 0, 4, 0, 255, 255, 255, 255, 32, 0, 0, 0, 255, 255, 255, 255}
		if err := unix.Setxattr(at, "system.posix_acl_access", value, 0); err != nil {
			return err
		}
	}
	if err := unix.Chmod(at, mode); err != nil {
		return err
	}
	return os.Chtimes(at, mtime, mtime)
}

// DrawScroll generates a random scroll of one to three leaves, which may share keys. The filter selects, by index, the
// sample paths and lines that it may use, so that two scrolls need not declare the same resource.
func DrawScroll(t *rapid.T, name string, mine func(i int) bool) *scrolls.Scroll {
	s := &scrolls.Scroll{Name: name, Policies: map[string]scrolls.Policy{}, Dir: "/law"}
	bases := map[string]bool{}
	seen := map[scrolls.Key]bool{}
	leaves := rapid.IntRange(1, 3).Draw(t, "leaves")
	order := rapid.Permutation([]string{"a", "b", "c"}).Draw(t, "leaf order")
	var earlier []*scrolls.Glyph
	for i := range leaves {
		var own []*scrolls.Glyph
		for range rapid.IntRange(0, 5).Draw(t, "glyphs") {
			g := drawGlyph(t, mine)
			path, _ := g.Attrs["path"].(string)
			base := g.Kind != "line" && g.Kind != "region" && g.Kind != "entry"
			if seen[g.Key] || base && bases[path] {
				continue
			}
			seen[g.Key] = true
			if base {
				bases[path] = true
			}
			own = append(own, g)
		}
		all := slices.Clone(own)
		if len(earlier) > 0 && rapid.Bool().Draw(t, "shares a key") {
			shared := earlier[rapid.IntRange(0, len(earlier)-1).Draw(t, "shared")]
			all = slices.Insert(all, rapid.IntRange(0, len(all)).Draw(t, "its place"), Glyph(shared.Kind, maps.Clone(shared.Attrs)))
		}
		earlier, s.Leaves = append(earlier, own...), append(s.Leaves, LeafOf(order[i], withContents(all)...))
	}
	return s
}

// withContents inserts, after each recursive directory, the implied glyph for its contents, as the loader does.
func withContents(glyphs []*scrolls.Glyph) (all []*scrolls.Glyph) {
	for _, g := range glyphs {
		all = append(all, g)
		if g.Attrs["recursive"] == true {
			all = append(all, Glyph(g.Kind, port.KindOf(g.Kind).Brings(g.Attrs)[0].Attrs))
		}
	}
	return all
}

func drawGlyph(t *rapid.T, mine func(i int) bool) *scrolls.Glyph {
	kind := rapid.SampledFrom([]string{"file", "file", "line", "line", "line", "region", "link", "directory", "entry", "entry", "tree", "absent", "part"}).Draw(t, "kind")
	switch kind {
	case "entry":
		return Glyph("entry", drawEntry(t, mine))
	case "tree":
		at := rapid.IntRange(0, len(lawTrees)-1).Filter(mine).Draw(t, "tree")
		return Glyph("file", scrolls.Attrs{"path": lawTrees[at], "content": rapid.SampledFrom(treeTexts(lawTrees[at])).Filter(utf8.ValidString).Draw(t, "content")})
	case "absent":
		return drawAbsent(t, mine)
	}
	edit := kind == "line" || kind == "region"
	at := rapid.IntRange(0, len(LawFiles)-1).Filter(func(i int) bool { return edit || mine(i) }).Draw(t, "path")
	attrs := scrolls.Attrs{"path": LawFiles[at]}
	switch kind {
	case "file":
		attrs["content"] = rapid.SampledFrom([]string{"", "v1\n", "v2\n", "one\ntwo\n", "no newline", "crlf\r\n"}).Draw(t, "content")
		if rapid.IntRange(0, 3).Draw(t, "overwrite") == 3 {
			attrs["overwrite"] = false
		}
		drawMeta(t, attrs)
	case "part":
		kind, attrs["mode"] = "file", rapid.SampledFrom([]string{"0600", "4711"}).Draw(t, "only mode")
		if os.Geteuid() == 0 && rapid.Bool().Draw(t, "only owner") {
			attrs["owner"] = "33"
		}
	case "line":
		line := rapid.IntRange(0, len(LawLines)-1).Filter(mine).Draw(t, "line")
		attrs["line"] = LawLines[line]
		drawLineForm(t, attrs, line)
	case "region":
		drawRegion(t, attrs, rapid.IntRange(0, 3).Filter(mine).Draw(t, "region"))
	case "link":
		attrs["target"] = rapid.SampledFrom([]string{"/etc/motd", "nowhere", "../srv/data"}).Draw(t, "target")
	case "directory":
		if rapid.Bool().Draw(t, "known") {
			attrs["path"] = rapid.SampledFrom([]string{"/srv/deep", "/new", "/new/made", "/etc/app.d"}).Draw(t, "dir")
		}
		drawMeta(t, attrs)
		if mode, isSet := attrs["mode"].(string); isSet && os.Geteuid() != 0 {
			attrs["mode"] = mode[:1] + "7" + mode[2:] // without root, the test needs the owner's permissions to enter the directory
		}
		drawRecursive(t, attrs)
	}
	return Glyph(kind, attrs)
}

// drawLineForm draws the arguments "match" and "ensure" of a line glyph. Each line has its own pattern, so keys stay unique.
func drawLineForm(t *rapid.T, attrs scrolls.Attrs, line int) {
	form := rapid.SampledFrom([]string{"plain", "plain", "plain", "match", "absent", "none matching"}).Draw(t, "form")
	match := []string{"^on?e$", "^t", "^10[.]0", "^#", "^a[.]b|^large"}[line]
	switch form {
	case "match":
		attrs["match"], attrs["on_many"] = match, rapid.SampledFrom([]string{"first", "last", "all"}).Draw(t, "many")
	case "absent":
		attrs["ensure"] = "absent"
	case "none matching":
		attrs["ensure"], attrs["match"] = "absent", match
	}
	if form == "plain" || form == "match" {
		drawBeside(t, attrs)
	}
}

func drawBeside(t *rapid.T, attrs scrolls.Attrs) {
	if where := rapid.SampledFrom([]string{"", "", "before", "after"}).Draw(t, "where"); where != "" {
		attrs[where] = rapid.SampledFrom([]string{"^one$", "^t", "large", "^no such"}).Draw(t, "beside")
	}
	if rapid.IntRange(0, 9).Draw(t, "validate") == 0 {
		attrs["validate"] = []any{"test", "-f", "%s"}
	}
}

func drawRegion(t *rapid.T, attrs scrolls.Attrs, label int) {
	attrs["name"] = []string{"web", "db", "a b", "c"}[label]
	attrs["content"] = rapid.SampledFrom([]string{"", "one\n", "in the\n\n\tblock", "v2\r\n"}).Draw(t, "body")
	if rapid.IntRange(0, 3).Draw(t, "indented") == 0 {
		attrs["indent"] = "4"
	}
	drawBeside(t, attrs)
}

// drawEntry generates random arguments for an "entry" glyph. The filter limits the top-level JSON or YAML keys, so
// that two scrolls never edit the same object.
func drawEntry(t *rapid.T, mine func(i int) bool) scrolls.Attrs {
	attrs := scrolls.Attrs{"path": rapid.SampledFrom(lawTrees).Draw(t, "path")}
	switch rapid.IntRange(0, 3).Filter(mine).Draw(t, "entry") {
	case 0:
		attrs["key"], attrs["member"] = "l", rapid.SampledFrom([]any{"x", "y", "z"}).Draw(t, "member")
		if rapid.IntRange(0, 3).Draw(t, "absent member") == 3 {
			attrs["absent"] = true
		}
	case 1:
		attrs["key"] = rapid.SampledFrom([]any{"new.deep", []any{"new", "deep.er"}}).Draw(t, "key")
		attrs["value"] = rapid.SampledFrom([]any{"v", nil, true}).Draw(t, "value")
	case 2:
		attrs["key"], attrs["absent"] = "n", true
		if rapid.IntRange(0, 2).Draw(t, "word") == 2 {
			attrs["key"], attrs["absent"], attrs["separator"] = "w", rapid.Bool().Draw(t, "absent word"), " "
			attrs["word"], attrs["prefix"] = rapid.SampledFrom([]string{"-a1", "-a2"}).Draw(t, "new word"), "-a"
		}
	default:
		attrs["key"] = "k"
		attrs["value"] = rapid.SampledFrom([]any{"v", json.Number("1000"), []any{"x"}, map[string]any{"b": nil}}).Draw(t, "value")
	}
	return attrs
}

// drawAbsent draws a file, link or directory glyph with ensure = "absent".
func drawAbsent(t *rapid.T, mine func(i int) bool) *scrolls.Glyph {
	kind := rapid.SampledFrom([]string{"file", "link", "directory"}).Draw(t, "absent")
	attrs := scrolls.Attrs{"path": LawFiles[rapid.IntRange(0, len(LawFiles)-1).Filter(mine).Draw(t, "path")], "ensure": "absent"}
	if kind == "directory" {
		attrs["path"] = []string{"/srv/deep", "/etc/app.d"}[rapid.IntRange(0, 1).Filter(mine).Draw(t, "dir")]
		if rapid.Bool().Draw(t, "purge") {
			attrs["purge"] = true
		}
	}
	return Glyph(kind, attrs)
}

func drawMeta(t *rapid.T, attrs scrolls.Attrs) {
	if rapid.Bool().Draw(t, "mode") {
		attrs["mode"] = rapid.SampledFrom([]string{"0600", "0644", "4755", "0711"}).Draw(t, "set mode")
	}
	if os.Geteuid() == 0 && rapid.IntRange(0, 3).Draw(t, "owner") == 0 {
		attrs["owner"] = rapid.SampledFrom([]string{"1000", "33"}).Draw(t, "set owner")
	}
}

func drawRecursive(t *rapid.T, attrs scrolls.Attrs) {
	if !rapid.Bool().Draw(t, "recursive") {
		return
	}
	attrs["recursive"] = true
	if rapid.Bool().Draw(t, "file_mode") {
		attrs["file_mode"] = rapid.SampledFrom([]string{"0640", "0755"}).Draw(t, "set file_mode")
	}
}

// Everything is a filter for generators like DrawScroll. It allows all sample resources.
func Everything(int) bool { return true }

// DrawHost returns a host with a random file tree.
func DrawHost(t *rapid.T) *TempHost {
	h := NewTempHost(t)
	must(t, DrawTree(t).Build(h.RootDir))
	return h
}

// TwinsOf returns two hosts with identical file trees.
func TwinsOf(t *rapid.T, tree *TreePlan) (a, b *TempHost) {
	a, b = NewTempHost(t), NewTempHost(t)
	must(t, errors.Join(tree.Build(a.RootDir), tree.Build(b.RootDir)))
	return a, b
}
