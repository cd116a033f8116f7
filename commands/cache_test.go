package commands_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/commands/runcmd"
	"golem/e2e/steady"

	"golang.org/x/sys/unix"
)

// A remembered is a host and a scroll that reads everything that a scroll can read.
type remembered struct {
	*testing.T
	dir string
	// mayFail says that a change to the files need not be possible.
	mayFail bool
}

// rememberedFiles are the scroll and its host. Their names end in .hcl, or begin with the host's root.
var rememberedFiles = map[string]string{
	"scroll/main.hcl": `
name = "all"
variable "word" { default = "word" }
variable "auto" { type = string }
variable "env" { default = "none" }
scroll "texts" {
  file "/etc/app/text"     { content = "${var.word} ${var.auto} ${var.env} ${host.hostname}\n" }
  file "/etc/app/read"     { content = file("data/read") }
  file "/etc/app/template" { content = templatefile("data/template", { word = var.word }) }
  file "/etc/app/names"    { content = join(",", fileset("data/set", "**/*.txt")) }
  file "/etc/app/exists"   { content = tostring(fileexists("data/maybe")) }
  file "/etc/app/source"   { source = "data/source" }
  archive "/srv/copy"      { source = "data/copy" }
}
scroll "paths" {
  directory "/srv/app" { mode = "0750" }
  link "/etc/app.link" { target = "/etc/app/text" }
  file "/etc/owned" {
    content = "owned\n"
    owner   = "app"
  }
  line "l" {
    path = "/etc/hosts"
    line = "10.0.0.1 app"
  }
  file "/opt/way/deep" { content = "deep\n" }
}
scroll "module" {
  source = "./part"
  text   = var.word
}
`,
	"scroll/part/part.hcl":      "variable \"text\" {}\nfile \"/etc/app/part\" { content = var.text }\n",
	"scroll/x.auto.vars.hcl":    "auto = \"auto\"\n",
	"scroll/data/read":          "read\n",
	"scroll/data/template":      "a ${word}\n",
	"scroll/data/source":        "source\n",
	"scroll/data/copy/sub/a":    "a\n",
	"scroll/data/set/a.txt":     "",
	"scroll/data/set/sub/b.txt": "",
	"root/etc/passwd":           "root:x:0:0::/root:/bin/sh\napp:x:" + fmt.Sprint(os.Getuid()) + ":0::/:/bin/sh\n",
	"root/etc/group":            "root:x:0:\n",
	"root/etc/hosts":            "127.0.0.1 localhost\n",
	"root/etc/hostname":         "one\n",
	"root/real/way/found":       "",
	"other/main.hcl":            "name = \"other\"\nline \"o\" {\n  path = \"/etc/hosts\"\n  line = \"10.0.0.2 other\"\n}\n",
}

func (x *remembered) path(name string) string { return filepath.Join(x.dir, name) }

func (x *remembered) must(err error) {
	x.Helper()
	if err != nil && !x.mayFail {
		x.Fatal(err)
	}
}

func (x *remembered) write(name, text string) {
	x.Helper()
	x.must(os.MkdirAll(filepath.Dir(x.path(name)), 0o755))
	x.must(os.WriteFile(x.path(name), []byte(text), 0o644))
}

func (x *remembered) golem(args ...string) (int, string, string) {
	return runGolem(x.T, append(args, "--root", x.path("root"), "--state", x.path("journal/planroom.db"))...)
}

// settle applies the scroll until an apply has found nothing to do and remembers that, and fails if it does not.
func (x *remembered) settle() {
	x.Helper()
	x.applyTimes(2)
}

// settleByAChange has one apply repair a file, and fails if that leaves no memory.
func (x *remembered) settleByAChange() {
	x.Helper()
	defer func(was int) { runcmd.MinGlyphsToReplan = was }(runcmd.MinGlyphsToReplan)
	runcmd.MinGlyphsToReplan = 1
	x.must(os.Remove(x.path("root/etc/app/text")))
	x.applyTimes(1)
}

func (x *remembered) applyTimes(n int) {
	x.Helper()
	for range n {
		time.Sleep(30 * time.Millisecond) // what changed just now is not remembered
		if code, out, errs := x.golem("apply", "--auto-approve", x.path("scroll")); code != 0 {
			x.Fatalf("apply: exit %d\n%s%s", code, out, errs)
		}
	}
	if !x.remembers() {
		x.Fatalf("after %d applies, nothing is remembered", n)
	}
}

// remembers says whether a plan, or what another command says, comes from memory: it has the memory count another number of
// glyphs, and looks who tells it.
func (x *remembered) remembers(command ...string) bool {
	x.Helper()
	if len(command) == 0 {
		command = []string{"plan"}
	}
	files, err := filepath.Glob(x.path("journal/planroom.db.unchanged/*"))
	if err != nil || len(files) != 1 {
		return false
	}
	was, err := os.ReadFile(files[0])
	x.must(err)
	defer func() { x.must(os.WriteFile(files[0], was, 0o600)) }()
	text := regexp.MustCompile(`("Unchanged":1?)13`).ReplaceAll(was, []byte("${1}77"))
	head := bytes.IndexByte(text, '\n') + 1
	binary.LittleEndian.PutUint32(text[head:], crc32.Checksum(text[head+4:], crc32.MakeTable(crc32.Castagnoli)))
	x.must(os.WriteFile(files[0], text, 0o600))
	_, out, _ := x.golem(append(command, x.path("scroll"))...)
	return strings.Contains(out, "77 glyphs match") || strings.Contains(out, `"unchanged":77`)
}

// sameTimes changes a file and gives it the old size and modification time.
func (x *remembered) sameTimes(name string, change func(old []byte)) {
	path := x.path(name)
	st, err := os.Stat(path)
	text, unread := os.ReadFile(path)
	if err = errors.Join(err, unread); err != nil {
		x.must(err)
		return
	}
	change(text)
	x.must(os.WriteFile(path, text, 0o644))
	x.must(os.Chtimes(path, st.ModTime(), st.ModTime()))
}

// edits are changes to everything that a plan reads, and to what it does not.
func (x *remembered) edits() map[string]func() {
	swap := func(name string) func() {
		return func() { x.sameTimes(name, func(old []byte) { old[0] ^= 1 }) }
	}
	write := func(name, text string) func() { return func() { x.write(name, text) } }
	rename := func(from, to string) func() { return func() { x.must(os.Rename(x.path(from), x.path(to))) } }
	chmod := func(name string, mode os.FileMode) func() {
		return func() { x.must(os.Chmod(x.path(name), mode)) }
	}
	all := map[string]func(){
		"a new file in the scroll":       write("scroll/new.hcl", "# nothing new\n"),
		"a glyph in a new file":          write("scroll/new.hcl", "scroll \"new\" {\n  file \"/etc/new\" { content = \"\" }\n}\n"),
		"a block that says it all anew":  write("scroll/main.hcl", strings.Replace(rememberedFiles["scroll/main.hcl"], "deep\\n", "deeper\\n", 1)),
		"a module's file":                write("scroll/part/part.hcl", "variable \"text\" {}\nfile \"/etc/app/part\" { content = \"${var.text}!\" }\n"),
		"a variable's file":              write("scroll/x.auto.vars.hcl", "auto = \"AUTO\"\n"),
		"another file of variables":      write("scroll/y.auto.vars.hcl", "auto = \"other\"\n"),
		"a file that is read":            swap("scroll/data/read"),
		"a template":                     write("scroll/data/template", "the ${word}\n"),
		"a source":                       swap("scroll/data/source"),
		"a copied file":                  swap("scroll/data/copy/sub/a"),
		"a copied file's mode":           chmod("scroll/data/copy/sub/a", 0o755),
		"a copy's bytes":                 swap("root/srv/copy/sub/a"),
		"a copied directory's mode":      chmod("root/srv/copy/sub", 0o700),
		"a copy that is gone":            rename("root/srv/copy", "root/srv/gone"),
		"a new file to copy":             write("scroll/data/copy/sub/b", ""),
		"a file for fileset":             write("scroll/data/set/sub/c.txt", ""),
		"a file that fileset leaves out": write("scroll/data/set/sub/c.md", ""),
		"a file that now exists":         write("scroll/data/maybe", ""),
		"the environment":                func() { x.must(os.Setenv("GOLEM_VAR_env", "some")) },
		"the host's policy":              write("root/etc/golem/golem.hcl", "policy { on_exhaust = \"keep\" }\n"),
		"a wrong policy of the host":     write("root/etc/golem/golem.hcl", "policy {"),
		"the host's name":                write("root/etc/hostname", "two\n"),
		"a file's bytes":                 swap("root/etc/app/text"),
		"a file's mode":                  chmod("root/etc/app/read", 0o600),
		"a file that is gone":            func() { x.must(os.Remove(x.path("root/etc/owned"))) },
		"a file that is a link now": func() {
			x.must(errors.Join(os.Remove(x.path("root/etc/owned")), os.Symlink("hosts", x.path("root/etc/owned"))))
		},
		"a link's target": func() {
			x.must(errors.Join(os.Remove(x.path("root/etc/app.link")), os.Symlink("hosts", x.path("root/etc/app.link"))))
		},
		"a directory's mode":       chmod("root/srv/app", 0o700),
		"a directory's attributes": func() { _ = unix.Setxattr(x.path("root/srv/app"), "user.golem", []byte("x"), 0) },
		"a name in a directory":    write("root/srv/app/new", "x"),
		"a name beside a file":     write("root/etc/app/new", "x"),
		"a line":                   write("root/etc/hosts", "127.0.0.1 localhost\n"),
		"a line of somebody else":  write("root/etc/hosts", "127.0.0.1 localhost\n10.0.0.1 app\n# else\n"),
		"a directory on the way":   chmod("root/etc/app", 0o777),
		"a way that is a link": func() {
			rename("root/opt/way", "root/opt/gone")()
			x.must(os.Symlink("/real/way", x.path("root/opt/way")))
		},
		"a way that is a file": func() { rename("root/opt/way", "root/opt/gone")(); x.write("root/opt/way", "") },
		"the number of a user": write("root/etc/passwd", "root:x:0:0::/root:/bin/sh\napp:x:4711:0::/:/bin/sh\n"),
		"another name of a file": func() {
			x.must(os.Link(x.path("root/etc/app/text"), x.path("root/etc/other")))
		},
		"two names of one file": func() {
			x.must(errors.Join(os.Remove(x.path("root/etc/app/read")), os.Link(x.path("root/etc/app/text"), x.path("root/etc/app/read"))))
		},
		"another scroll": func() {
			if code, _, errs := x.golem("apply", "--auto-approve", x.path("other")); code != 0 {
				x.must(errors.New(errs))
			}
		},
		"the journal is gone": rename("journal/planroom.db", "journal/gone"),
		"a golem that died":   write("journal/planroom.db.lock", "4711 2026-01-01T00:00:00Z\n"),
		"a damaged memory":    func() { x.damage(func(b []byte) []byte { b[len(b)*2/3] ^= 4; return b }) },
		"half a memory":       func() { x.damage(func(b []byte) []byte { return b[:len(b)/2] }) },
		"no bytes of a memory": func() {
			x.damage(func([]byte) []byte { return nil })
		},
		"an older memory": func() {
			x.damage(func(b []byte) []byte { return bytes.Replace(b, []byte("unchanged 2"), []byte("unchanged 0"), 1) })
		},
		"nothing": func() {},
	}
	return all
}

func (x *remembered) damage(how func([]byte) []byte) {
	files, err := filepath.Glob(x.path("journal/planroom.db.unchanged/*"))
	x.must(err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		x.must(err)
		x.must(os.WriteFile(file, how(text), 0o600))
	}
}

// newRemembered makes the host and the scroll, and settles it.
func newRemembered(t *testing.T) *remembered {
	x := &remembered{T: t, dir: t.TempDir()}
	for name, text := range rememberedFiles {
		x.write(name, text)
	}
	x.settle()
	return x
}

// TestAPlanIsTheSameWithAndWithoutTheCache, whatever changed of all that a plan reads: alone, and after other changes.
func TestAPlanIsTheSameWithAndWithoutTheCache(t *testing.T) {
	t.Setenv("GOLEM_VAR_env", "none")
	x := newRemembered(t)
	whole := x.copied()
	rnd := rand.New(rand.NewPCG(22, 1))
	edits := x.edits()
	names := slices.Sorted(func(yield func(string) bool) {
		for name := range edits {
			if !yield(name) {
				return
			}
		}
	})
	for round := range steady.Pick(steady.Soak, 1, 40) {
		rnd.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		long := steady.InShard(t, round)
		if round > 0 && !long {
			continue
		}
		for i, name := range names {
			x.restore(whole)
			x.must(os.Setenv("GOLEM_VAR_env", "none"))
			[]func(){x.settle, x.settleByAChange}[i/2%2]()
			edits[name]()
			if long {
				x.compare(name, "--json", "--verbose", "--drift")
			} else {
				x.compare(name, []string{"--json", "--verbose"}[i%2], "--drift")
			}
			if other := names[(i+1)%len(names)]; long && !strings.Contains(name+other, "memory") {
				x.mayFail = true // after the first
				edits[other]()
				x.mayFail = false
				x.compare(name+", then "+other, "--json", "--verbose")
			}
		}
	}
}

func TestACachedApplyPrintsTheSameJSON(t *testing.T) {
	x := newRemembered(t)
	if !x.remembers("apply", "--json", "--auto-approve") {
		t.Error("an apply with --json does not remember that there is nothing to do")
	}
	said := func(args ...string) string {
		code, out, errs := x.golem(append([]string{"apply", "--json", x.path("scroll")}, args...)...)
		return fmt.Sprint(code, regexp.MustCompile(`"(time|elapsed)":[^,}]*`).ReplaceAllString(out, ""), errs)
	}
	if is, want := said("--auto-approve"), said("--auto-approve", "--no-cache"); is != want {
		t.Errorf("from memory it says\n%s\nand without\n%s", is, want)
	}
	if is, want := said(), said("--no-cache"); is != want {
		t.Errorf("without approval, it says from memory\n%s\nand without\n%s", is, want)
	}
}

func TestAnApplyThatChangedALargeScrollFillsTheCacheForPlanAndDrift(t *testing.T) {
	x := &remembered{T: t, dir: t.TempDir()}
	x.write("root/etc/hostname", "one\n")
	for _, content := range []string{"first", "second"} {
		x.write("scroll/main.hcl", `name = "many"
file "f" {
  for_each = toset([for i in range(113) : "f${i}"])
  path     = "/srv/${each.key}"
  content  = each.key == "f7" ? "`+content+`" : "same"
}
`)
		x.applyTimes(1)
		if !x.remembers("plan", "--drift") {
			t.Errorf("after the %s apply, plan --drift does not use the memory", content)
		}
		_, got, _ := x.golem("plan", "--drift", "--json", x.path("scroll"))
		if _, want, _ := x.golem("plan", "--drift", "--json", "--no-cache", x.path("scroll")); got != want {
			t.Errorf("from memory, the drift is\n%s\nand without\n%s", got, want)
		}
	}
}

func TestTheCacheOfAnotherGolemVersionIsIgnored(t *testing.T) {
	x := newRemembered(t)
	defer func(was string) { version = was }(version)
	if version = "another"; x.remembers() {
		t.Error("what another version of golem remembers counts")
	}
}

// compare holds the plan with a memory to the plan without it, in some forms.
func (x *remembered) compare(after string, forms ...string) {
	x.Helper()
	for _, form := range forms {
		code, out, errs := x.golem("plan", form, "--detailed-exitcode", x.path("scroll"))
		wantCode, want, wantErrs := x.golem("plan", form, "--detailed-exitcode", "--no-cache", x.path("scroll"))
		if code != wantCode || out != want || errs != wantErrs {
			x.Errorf("after a change of %s, a plan says (exit %d)\n%s%s\nand without memory (exit %d)\n%s%s", after, code, out, errs, wantCode, want, wantErrs)
		}
	}
}

// copied keeps a copy of everything, and restore puts it back.
func (x *remembered) copied() string {
	to := x.TempDir()
	x.must(os.CopyFS(to, os.DirFS(x.dir)))
	return to
}

func (x *remembered) restore(from string) {
	x.must(os.RemoveAll(x.dir))
	x.must(os.MkdirAll(x.dir, 0o755))
	x.must(os.CopyFS(x.dir, os.DirFS(from)))
	x.must(os.Chmod(x.path("journal"), 0o700))
}
