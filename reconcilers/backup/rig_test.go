package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
)

// A tester is a *testing.T or a *rapid.T.
type tester interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Cleanup(func())
}

// A rig is a host below a temporary root, with a simulated repository, systemd and database server. Its methods take paths
// without that root, and "ROOT" stands for the root in the text of a file.
type rig struct {
	t        tester
	root     string
	settings settings
	inputs   inputs
	restic   *fakeRestic
	units    *fakeUnits
	server   *fakeServer
	// onStep, if set, is called around each call of a simulated program, at each new task, and before each rename of data.
	onStep func()
	// mu is held while a command uses a simulated program.
	mu sync.Mutex
}

// newRig returns a host that has joined an empty repository.
func newRig(t tester) *rig {
	t.Helper()
	base := ""
	if unix.Access("/dev/shm", unix.W_OK) == nil {
		base = "/dev/shm" // each phase syncs the whole file system
	}
	root, err := os.MkdirTemp(base, "golem-backup-")
	r := &rig{t: t}
	r.must(err)
	t.Cleanup(func() { os.RemoveAll(root) })
	r.root, err = filepath.EvalSymlinks(root)
	r.must(err)
	r.settings = settings{repository: "rest:http://store.example/", keyFile: r.root + "/var/lib/golem/planroom.db.key", ignore: []string{r.root + "/run", r.root + "/var", r.root + "/etc", r.root + "/opt", r.root + "/proc"}}
	r.restic = &fakeRestic{rig: r}
	r.loseHost()
	r.run("open")
	r.run("join")
	return r
}

// loseHost replaces the host by an empty one, with another machine id and key for secrets. The repository stays.
func (r *rig) loseHost() {
	r.must(os.RemoveAll(r.root))
	r.must(os.MkdirAll(r.root+"/run", 0o755))
	id := randomID()
	r.write("/etc/machine-id", id)
	r.write("/var/lib/golem/planroom.db.key", "key of "+id+"\n")
	r.must(os.Chmod(r.settings.keyFile, 0o600))
	r.inputs = inputs{fingerprint: id}
	r.units, r.server = &fakeUnits{rig: r, isRunning: map[string]bool{}}, &fakeServer{rig: r, rows: map[string]string{}}
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%v", err)
	}
}

func (r *rig) step() {
	if r.onStep != nil {
		r.onStep()
	}
}

// call runs the work of a simulated program between two steps, unless the command is interrupted.
func (r *rig) call(ctx context.Context, work func() error) error {
	r.step()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.mu.Lock()
	err := work()
	r.mu.Unlock()
	r.step()
	return err
}

// newSystem returns the system for one command, and the function that ends the command's process.
func (r *rig) newSystem() (_ system, exit func()) {
	h, err := host.OpenHost("")
	r.must(err)
	h.Exec, h.Fault = runShellOrGetent, func(string, string) error { r.step(); return nil }
	rooted, err := host.OpenHost(r.root)
	r.must(err)
	file, err := os.CreateTemp(r.root+"/run", "output")
	r.must(err)
	out, world := newOutput(file, func(string) func() { r.step(); return nil }), port.NewWorld(h, nil)
	sys := system{
		host: h, rooted: rooted, world: world, dirs: dirsBelow(r.root), out: out, settings: r.settings, inputs: r.inputs,
		restic: r.restic, units: r.units, servers: r.server.find,
	}
	return sys, func() {
		world.Close()
		r.must(errors.Join(h.Close(), rooted.Close(), file.Close()))
	}
}

// runShellOrGetent runs the lines of an item's file, and names the test's own account "app". It runs no other program.
func runShellOrGetent(ctx context.Context, c host.Command) (host.Output, error) {
	switch c.Argv[0] {
	case "bash":
		return new(host.Host).Do(ctx, c)
	case "getent":
		lines := map[string]string{
			"passwd": fmt.Sprintf("app:x:%d:%d::/nonexistent:/bin/false\n", os.Getuid(), os.Getgid()), "group": fmt.Sprintf("app:x:%d:\n", os.Getgid()),
		}
		return host.Output{Stdout: []byte(lines[c.Argv[2]])}, nil
	}
	return host.Output{}, fmt.Errorf("the test does not simulate %s", c.Argv[0])
}

// try runs a command, and returns its output.
func (r *rig) try(args ...string) (string, error) {
	sys, exit := r.newSystem()
	defer exit()
	err := runCommand(context.Background(), sys, args[0], args[1:])
	said, readErr := os.ReadFile(sys.out.file.Name())
	r.must(readErr)
	return strings.ReplaceAll(string(said), r.root, ""), err
}

// run wants a command to succeed.
func (r *rig) run(args ...string) string {
	r.t.Helper()
	said, err := r.try(args...)
	if err != nil {
		r.t.Fatalf("%v: %v\n%s", args, err, said)
	}
	return said
}

// refuses wants a command to fail with a text, and returns the whole message.
func (r *rig) refuses(want string, args ...string) string {
	r.t.Helper()
	_, err := r.try(args...)
	message := strings.ReplaceAll(fmt.Sprint(err), r.root, "")
	if err == nil || !strings.Contains(message, want) {
		r.t.Fatalf("%v ends with %q, want an error with %q", args, message, want)
	}
	return message
}

func (r *rig) says(text, want string) {
	r.t.Helper()
	if !strings.Contains(text, want) {
		r.t.Errorf("%q lacks %q", text, want)
	}
}

func (r *rig) hides(text, unwanted string) {
	r.t.Helper()
	if strings.Contains(text, unwanted) {
		r.t.Errorf("%q has %q", text, unwanted)
	}
}

func (r *rig) write(file, text string) {
	r.t.Helper()
	r.must(os.MkdirAll(path.Dir(r.root+file), 0o755))
	r.must(os.WriteFile(r.root+file, []byte(strings.ReplaceAll(text, "ROOT", r.root)), 0o644))
}

func (r *rig) holds(file, want string) {
	r.t.Helper()
	if got, err := os.ReadFile(r.root + file); err != nil || string(got) != want {
		r.t.Errorf("%s has %q, want %q: %v", file, got, want, err)
	}
}

// declare writes an item's file.
func (r *rig) declare(name string, lines ...string) {
	r.write(pending.ItemsDir+"/"+name, textOf(lines))
}

// glob returns the paths that match a pattern.
func (r *rig) glob(pattern string) []string {
	found, err := filepath.Glob(r.root + pattern)
	r.must(err)
	for i := range found {
		found[i] = strings.TrimPrefix(found[i], r.root)
	}
	return found
}

// A tree has the type, mode and content of each entry, by its path from the tree's top. The top itself is "".
type tree map[string]string

func (r *rig) tree(top string) tree {
	all := tree{}
	r.must(filepath.WalkDir(r.root+top, func(file string, _ fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		n, readErr := readNode(file)
		all[strings.TrimPrefix(file, r.root+top)] = fmt.Sprint(n.mode, " ", n.content)
		return cmp.Or(err, readErr)
	}))
	return all
}

func (r *rig) same(what string, got, want tree) {
	r.t.Helper()
	if !maps.Equal(got, want) {
		r.t.Fatalf("%s:\n got %q\nwant %q", what, got, want)
	}
}

// apply runs the steps that an apply has for the waiting items.
func (r *rig) apply() {
	r.t.Helper()
	for _, job := range r.glob(stopped.RestoreJobsDir + "/*") {
		r.run("fill", path.Base(job))
	}
}

// rebuild runs the join of a new host that has some inputs, until the host has the snapshot's key.
func (r *rig) rebuild(in inputs) {
	r.t.Helper()
	r.loseHost()
	in.fingerprint, in.fetchesKey = r.inputs.fingerprint, true
	r.inputs = in
	r.run("open")
	r.says(r.run("join"), "Ready to restore snapshot")
	r.takeKey()
}

// takeKey plans the next runs with the key for secrets that golem has now.
func (r *rig) takeKey() {
	key, err := os.ReadFile(r.settings.keyFile)
	r.must(err)
	r.inputs.fingerprint, r.inputs.fetchesKey = strings.TrimSpace(strings.TrimPrefix(string(key), "key of ")), false
}

// newShop returns a host with a service "shop", its files in /srv/shop, and its database.
func newShop(t tester) *rig {
	t.Helper()
	r := newRig(t)
	r.setUpShop()
	r.write("/srv/shop/page", "saved")
	r.write("/srv/shop/photos/one", "a photo")
	r.must(errors.Join(os.Mkdir(r.root+"/srv/shop/empty", 0o700), os.Chmod(r.root+"/srv/shop", 0o750)))
	r.server.rows["shop"] = "saved"
	return r
}

func (r *rig) setUpShop() {
	r.declare("shop", "path ROOT/srv/shop", "stop shop")
	r.units.isRunning["shop"], r.server.rows["shop"] = true, ""
}
