package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"

	"golang.org/x/sys/unix"

	"golem/commands/command"
	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/host/replace"
)

// withOut returns a function that calls run, and sends its standard output to the file of --out.
func (opts *statusOptions) withOut(run func(context.Context, *command.Env) error) func(context.Context, *command.Env) error {
	return func(ctx context.Context, env *command.Env) error {
		if !opts.out.IsSet {
			return run(ctx, env)
		}
		if opts.out.Value == "" {
			return env.Usagef("--out needs a file")
		}
		out, err := createOutFile(opts.out.Value)
		if err != nil {
			return host.Wrap(err, "write", opts.out.Value)
		}
		defer out.close()
		stdout := env.UI.Stdout
		env.UI.Stdout = out.temp
		exit := run(ctx, env)
		env.UI.Stdout = stdout
		if exit != nil && !errors.Is(exit, command.ExitPartial) {
			return exit
		}
		if err := out.replace(); err != nil {
			return host.Wrap(err, "write", opts.out.Value)
		}
		return exit
	}
}

// An outFile is the new version of a file on this machine. The file's directory may belong to another user, so all calls go
// through the open directory.
type outFile struct {
	dir  int
	name string
	temp *os.File // its Name is relative to dir
}

func createOutFile(file string) (_ *outFile, err error) {
	h, err := host.OpenHost("")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, h.Close()) }()
	file, present, err := resolveOut(h, file)
	if err != nil {
		return nil, err
	}
	dir, err := h.OpenDir(path.Dir(file))
	if err != nil {
		return nil, host.Wrap(err, "open", path.Dir(file))
	}
	name := replace.TempName()
	fd, err := unix.Openat(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, 0o666)
	if err != nil {
		return nil, errors.Join(err, unix.Close(dir))
	}
	out := &outFile{dir: dir, name: path.Base(file), temp: os.NewFile(uintptr(fd), name)}
	if present.Type == host.File && present.UID == h.UID {
		if err := errors.Join(unix.Fchown(fd, host.Any, present.GID), unix.Fchmod(fd, uint32(present.Mode)&0o777)); err != nil {
			out.close()
			return nil, err
		}
	}
	return out, nil
}

// resolveOut returns the path to replace, without links, and its present state. If the file itself is a link that golem
// does not follow, the link is replaced.
func resolveOut(h *host.Host, file string) (string, host.Node, error) {
	file, err := filepath.Abs(file)
	if err != nil {
		return "", host.Node{}, err
	}
	dirs := h.NewDirs()
	defer dirs.Close()
	rule := links.Rule{Host: h, Paths: dirs, EntersUsersDirs: true}
	at, err := resolveStrictly(rule, file, true)
	if err != nil {
		if at, err = resolveStrictly(rule, file, false); err != nil {
			return "", host.Node{}, err
		}
	}
	present, err := dirs.Look(at.Real)
	if err == nil && !replace.Keepable(present.Type) {
		err = fmt.Errorf("it is %s; name a file", present.Type.Noun())
	}
	return at.Real, present, err
}

// resolveStrictly also refuses root's link in a directory where another user can give it a new name.
func resolveStrictly(rule links.Rule, file string, last bool) (links.Way, error) {
	const sticky = 0o1000
	way, err := rule.Resolve(file, last)
	for _, link := range way.Links {
		dir, err := rule.Paths.Look(path.Dir(link.Path))
		if err != nil {
			return way, err
		}
		isLikeTmp := dir.UID == 0 && dir.Mode&sticky != 0
		if rule.IsOpenToUsers(dir) && !isLikeTmp {
			return way, fmt.Errorf("another user may have put the link %s there. If it is yours, name %s instead", host.Quoted(link.Path), host.Quoted(way.Real))
		}
	}
	return way, err
}

func (f *outFile) replace() error {
	if err := f.temp.Sync(); err != nil {
		return err
	}
	return unix.Renameat(f.dir, f.temp.Name(), f.dir, f.name)
}

// close removes the new version, unless replace has put it in place.
func (f *outFile) close() {
	_ = f.temp.Close() // replace has synced the file, or it is dropped
	_ = unix.Unlinkat(f.dir, f.temp.Name(), 0)
	unix.Close(f.dir)
}
