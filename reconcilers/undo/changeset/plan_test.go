package changeset

import (
	"context"
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
)

// A tree is a host below a directory, on which shell scripts are the programs.
type tree struct {
	*testing.T
	w       *port.World
	store   laws.Store
	backups []string
	sets    map[string][]Path
}

func newTree(t *testing.T, script string) *tree {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	tr := &tree{T: t, store: laws.Store{}, sets: map[string][]Path{}}
	tr.w = port.NewWorld(h, tr.store)
	t.Cleanup(func() { tr.w.Close(); _ = h.Close() })
	tr.sh("mkdir -p etc usr/bin opt var/lib var/log root; " + script)
	return tr
}

func (tr *tree) must(err error) {
	tr.Helper()
	if err != nil {
		tr.Fatal(err)
	}
}

func (tr *tree) sh(script string) {
	tr.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = tr.w.Host.Root
	if out, err := cmd.CombinedOutput(); err != nil {
		tr.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (tr *tree) nodes() map[string]host.Node {
	all, dirs := map[string]host.Node{}, tr.w.Host.NewDirs()
	defer dirs.Close()
	tr.must(filepath.WalkDir(tr.w.Host.Root, func(file string, _ fs.DirEntry, err error) error {
		if at := strings.TrimPrefix(file, tr.w.Host.Root); err == nil && at != "" && at != "/etc/.pwd.lock" {
			all[at], err = tr.w.Host.Observe(dirs, at, maxText)
		}
		return err
	}))
	return all
}

// files returns the text of each file, and "/" for each directory.
func (tr *tree) files() map[string]string {
	all := map[string]string{}
	for at, n := range tr.nodes() {
		if all[at] = string(n.Data) + string(n.Target); n.Type == host.Dir {
			all[at] = "/"
		}
	}
	return all
}

func (tr *tree) others(name string) []Other {
	var all []Other
	for _, owner := range slices.Sorted(maps.Keys(tr.sets)) {
		if owner != name {
			all = append(all, Other{Owner: owner, Paths: tr.sets[owner]})
		}
	}
	return all
}

// stored returns a set as a later run reads it from the journal.
func (tr *tree) stored(set []Path) (read []Path) {
	tr.must(Keep(tr.w, tr.store, set))
	tr.must(json.Unmarshal(host.Encode(set), &read))
	return read
}

// install runs a program, and records its set under a name.
func (tr *tree) install(name, script string) {
	tr.Helper()
	before := tr.nodes()
	tr.sh(script)
	after, all := tr.nodes(), maps.Clone(before)
	maps.Copy(all, after)
	var set []Path
	for at := range all {
		p := Path{Path: host.Bytes(at), Before: before[at], After: after[at], Temp: replace.TempName()}
		for _, n := range []*host.Node{&p.Before, &p.After} {
			if n.Type == "" {
				*n = host.Nothing()
			}
		}
		if !host.Untouched(p.Before, p.After) {
			set = append(set, p)
		}
	}
	Sort(set)
	set = Compose(tr.w.Host, tr.store, tr.sets[name], set)
	Stamp(set, nil, tr.others(name))
	tr.sets[name] = tr.stored(set)
}

// undo undoes a set, and returns what the plan says stays.
func (tr *tree) undo(name string, mode Mode) string {
	tr.Helper()
	tr.w.Forget()
	rules := Rules{Mode: mode, Others: tr.others(name)}
	r, err := Plan(tr.w, tr.sets[name], rules)
	tr.must(err)
	for owner, paths := range r.Handed {
		tr.sets[owner] = tr.stored(overlay(tr.sets[owner], paths))
	}
	keep := func(at string, _ host.Node, _ string, _ func() (*os.File, error)) error {
		tr.backups = append(tr.backups, at)
		return nil
	}
	tr.must(Undo(context.Background(), tr.w, keep, tr.sets[name], rules))
	delete(tr.sets, name)
	var lines []string
	for _, data := range r.KeptData() {
		lines = append(lines, "its data stays: "+data.Name)
	}
	return strings.Join(append(lines, r.Remains()...), "\n")
}

// has fails unless the tree is the found one with some more files.
func (tr *tree) has(found, more map[string]string) {
	tr.Helper()
	want := maps.Clone(found)
	maps.Copy(want, more)
	if diff := cmp.Diff(want, tr.files()); diff != "" {
		tr.Errorf("(-want +got)\n%s", diff)
	}
}

func (tr *tree) equal(got, want any) {
	tr.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		tr.Errorf("(-want +got)\n%s", diff)
	}
}

const app = `mkdir -p opt/app var/lib/app/base var/lib/app/.ssh; echo 1 >opt/app/bin; echo KEY >etc/app.env
echo schema >var/lib/app/base/db; echo 15 >var/lib/app/version; echo vendor >var/lib/app/.ssh/authorized_keys
echo helper >var/lib/app/helper; chmod 4755 var/lib/app/helper`

func TestUndoKeepsADatabaseDirectoryButRemovesItsSSHKeysAndSetuidBits(t *testing.T) {
	tr := newTree(t, "")
	found := tr.files()
	tr.install("app", app)
	tr.sh("echo rows >>var/lib/app/base/db")
	tr.equal(tr.undo("app", Remove), "its data stays: /var/lib/app (29 bytes)")
	tr.has(found, map[string]string{
		"/var/lib/app": "/", "/var/lib/app/base": "/", "/var/lib/app/base/db": "schema\nrows\n", "/var/lib/app/version": "15\n",
		"/var/lib/app/.ssh": "/", "/var/lib/app/helper": "helper\n",
	})
	tr.equal(tr.nodes()["/var/lib/app/helper"].Mode, 0o755)
	tr.equal(tr.backups, []string{"/etc/app.env"})
}

func TestUndoRemovesADirectoryThatGainedOnlyLogsCachesLocksAndEmptyDirectories(t *testing.T) {
	tr := newTree(t, "")
	found := tr.files()
	tr.install("app", app)
	tr.sh("cd var/lib/app; mkdir -p empty/too .cache; echo x >.cache/x; echo 7 >app.pid; echo 7 >app.lock; echo started >app.log")
	tr.equal(tr.undo("app", Remove), "")
	tr.has(found, nil)
	tr.equal(tr.backups, []string{"/var/lib/app/app.log"})
}

func TestAPrivateKeyInACacheIsData(t *testing.T) {
	const sign = "cd var/cache/dns; echo x >index; (umask 077; echo 'Private-key-format: v1.3' >zone)"
	tr := newTree(t, "mkdir var/cache")
	found := tr.files()
	tr.install("dns", "mkdir var/cache/dns")
	tr.sh(sign)
	tr.undo("dns", Evict)
	tr.has(found, nil)
	tr.equal(tr.backups, []string{"/var/cache/dns/zone"})

	tr.install("dns", "mkdir var/cache/dns")
	tr.sh(sign)
	tr.equal(tr.undo("dns", Remove), "its data stays: /var/cache/dns (27 bytes)")
}

func TestUndoKeepsANumberedDatabaseLogAsData(t *testing.T) {
	tr := newTree(t, "")
	tr.install("app", "mkdir var/lib/app")
	tr.sh("echo row >var/lib/app/000003.log")
	tr.equal(tr.undo("app", Remove), "its data stays: /var/lib/app (4 bytes)")
}

func TestUndoKeepsAWholeDirectoryInEtcForAnAddedFileButNotForAnEditedOne(t *testing.T) {
	tr := newTree(t, "")
	found := tr.files()
	tr.install("app", "mkdir etc/a etc/b; printf 'x=1\ny=1\n' | tee etc/a/conf >etc/b/conf")
	tr.sh("sed -i s/x=1/x=2/ etc/a/conf; echo key >etc/b/site")
	tr.equal(tr.undo("app", Remove), "its data stays: /etc/b (12 bytes)\nline 1 of /etc/a/conf stays, because somebody changed it since\n/etc/a stays, because it holds conf")
	tr.has(found, map[string]string{"/etc/a": "/", "/etc/a/conf": "x=2\n", "/etc/b": "/", "/etc/b/conf": "x=1\ny=1\n", "/etc/b/site": "key\n"})
}

func TestRollingBackAnInstallMovesUserDataToTheBackups(t *testing.T) {
	tr := newTree(t, "")
	found := tr.files()
	tr.install("app", "mkdir var/lib/app; echo schema >var/lib/app/db; echo 15 >var/lib/app/version")
	tr.sh("echo rows >>var/lib/app/db; mkdir var/lib/app/up; echo photo >var/lib/app/up/1")
	tr.undo("app", Evict)
	tr.has(found, nil)
	tr.equal(tr.backups, []string{"/var/lib/app/db", "/var/lib/app/up/1", "/var/lib/app/version"})
}

func TestAnEditedScriptIsBackedUpAndRemovedWhole(t *testing.T) {
	tr := newTree(t, "")
	found := tr.files()
	tr.install("app", "echo 'dir=/tmp/x' >usr/bin/tool; chmod 755 usr/bin/tool")
	tr.sh("echo 'rm -r $dir/' >>usr/bin/tool")
	tr.undo("app", Remove)
	tr.has(found, nil)
	tr.equal(tr.backups, []string{"/usr/bin/tool"})
}

func TestUndoAfterTwoInstallsRemovesTheLinesOfBothAndKeepsManualEdits(t *testing.T) {
	tr := newTree(t, "echo found >etc/hosts")
	found := tr.files()
	tr.install("app", "echo one >>etc/hosts; echo 1 >usr/bin/app")
	tr.sh("echo mine >>etc/hosts")
	tr.install("app", "echo two >>etc/hosts; echo 2 >usr/bin/app")
	tr.undo("app", Remove)
	tr.has(found, map[string]string{"/etc/hosts": "found\nmine\n"})
}

func TestLawProgramsThatChangeTheSameFilesCanBeUndoneInAnyOrder(t *testing.T) {
	program := func(name string) string {
		return strings.ReplaceAll(`echo port=N >etc/p.conf; echo N >>etc/hosts; echo N >>etc/list; ln -sfn N etc/link; rm -f etc/gone
mkdir -p opt/shared/in; echo N >opt/shared/in/N; printf 'head\nN\n' >opt/shared/main.js; printf 'N\0' >usr/bin/tool`, "N", name)
	}
	for _, order := range []string{"abc", "acb", "bac", "bca", "cab", "cba"} {
		tr := newTree(t, "echo port=1 >etc/p.conf; echo found >etc/hosts; echo found >etc/gone")
		found := tr.nodes()
		for _, name := range []string{"a", "b", "c"} {
			tr.install(name, program(name))
		}
		for _, name := range strings.Split(order, "") {
			tr.equal(tr.undo(name, Remove), "")
			left := slices.Sorted(maps.Keys(tr.sets))
			if len(left) == 0 {
				break
			}
			last, files := left[len(left)-1], tr.files()
			got := []string{files["/etc/p.conf"], files["/etc/hosts"], files["/etc/list"], files["/etc/link"], files["/opt/shared/main.js"], files["/usr/bin/tool"]}
			lines := strings.Join(left, "\n") + "\n"
			tr.equal(got, []string{"port=" + last + "\n", "found\n" + lines, lines, last, "head\n" + last + "\n", last + "\x00"})
		}
		for at, n := range tr.nodes() {
			if !host.Untouched(n, found[at]) {
				t.Errorf("undone in the order %s, %s is %+v", order, at, n)
			}
		}
		tr.equal(len(tr.nodes()), len(found))
		tr.equal(tr.backups, []string(nil))
	}
}

// The first look has packed or stored what it removes. A second one, after a program ran, may remove more.
func TestAFileThatAppearsAfterPlanningIsBackedUpBeforeRemoval(t *testing.T) {
	tr := newTree(t, "")
	tr.install("app", "echo secret >etc/app.key")
	tr.sh("mv etc/app.key root/")
	first, err := Plan(tr.w, tr.sets["app"], Rules{})
	tr.must(err)
	_, err = KeepBack(tr.w, tr.store, first)
	tr.must(err)
	clear(tr.store)
	tr.sh("mv root/app.key etc/")
	tr.w.Forget()
	keep := func(at string, _ host.Node, _ string, _ func() (*os.File, error)) error {
		tr.backups = append(tr.backups, at)
		return nil
	}
	_, err = first.Finish(context.Background(), tr.w, keep, nil, true)
	tr.must(err)
	tr.equal(tr.backups, []string{"/etc/app.key"})
}
