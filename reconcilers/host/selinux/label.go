package selinux

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A file is a path as it was read. The zero format means that nothing is there.
type file struct {
	path   string
	format uint32 // like unix.S_IFDIR
	label  label
	saved  label // by SaveLabels
	// isShared is true for a file with hard links, whose label belongs to its other names, too.
	isShared bool
}

// A labeller reads and sets the labels of a host, or of a copy of the host. It follows no symbolic link.
type labeller struct {
	host   *host.Host // whose policy applies
	target *host.Host // whose files are labelled
	dirs   *host.Dirs // of target
	failed LabelError
}

func newLabeller(h, target *host.Host) *labeller {
	return &labeller{host: h, target: target, dirs: target.NewDirs()}
}

// end closes the labeller, and returns a *LabelError if any path did not get its label.
func (l *labeller) end() error {
	l.dirs.Close()
	if len(l.failed.Paths) == 0 {
		return nil
	}
	if errors.Is(l.failed.Err, errNoProgram) { // golem still works on such a host
		Note(l.host, &l.failed)
		return nil
	}
	return &l.failed
}

func (l *labeller) fail(at string, err error) {
	l.failed.Paths, l.failed.Err = append(l.failed.Paths, at), cmp.Or(l.failed.Err, err)
}

// locate returns a name for a path that leads through no link. It is valid until the next call.
func (l *labeller) locate(at string) (host.LinkXattrs, error) {
	dir, name := host.Split(at)
	fd, err := l.dirs.Fd(dir)
	return host.LinkXattrs{Path: host.ProcPath(fd, cmp.Or(name, "."))}, err
}

// read returns the file at a path. If that cannot be read, it counts as missing and as failed.
func (l *labeller) read(at string) file {
	var st unix.Stat_t
	var attrs map[string][]byte
	located, err := l.locate(at)
	if err == nil {
		err = unix.Lstat(located.Path, &st)
	}
	if err == nil {
		attrs, err = host.ReadXattrs(located)
	}
	if err != nil {
		if !host.NoDir(err) {
			l.fail(at, err)
		}
		return file{path: at}
	}
	format := uint32(st.Mode) & unix.S_IFMT
	return file{
		path: at, format: format, label: labelIn(attrs[linux.SELinuxLabel]), saved: labelIn(attrs[savedLabel]),
		isShared: format != unix.S_IFDIR && st.Nlink > 1,
	}
}

// set gives a file a label, reads it back, and reports whether the label has changed.
func (l *labeller) set(f file, want label) bool {
	if f.label == want {
		return false
	}
	located, err := l.locate(f.path)
	if err == nil {
		err = l.target.MayChange("xattr", f.path)
	}
	if err == nil {
		l.target.MarkUnsynced()
		err = located.Set(linux.SELinuxLabel, want.attribute())
	}
	if errors.Is(err, unix.ENOTSUP) || host.NoDir(err) { // vfat, NFS and a mount with context= have one label for all files
		return false
	}
	if got := l.read(f.path).label; err == nil && got != want {
		err = fmt.Errorf("the label is %s, and not %s", got, want)
	}
	if err != nil {
		l.fail(f.path, err)
	}
	return err == nil
}

var errNoProgram = errors.New(matchProgram + " is missing")

// policyLabels returns the labels that restorecon would give to files, by path. It leaves out the paths that the policy does not judge.
func (l *labeller) policyLabels(files []file) map[string]label {
	if len(files) == 0 {
		return nil
	}
	labels, err := askPolicy(l.host, files)
	if errors.Is(err, fs.ErrNotExist) {
		err = errNoProgram
	} else if failed, ok := errors.AsType[*host.CommandError](err); ok { // its text would list all paths
		err = fmt.Errorf("%s: %s", matchProgram, cmp.Or(failed.Message, failed.Err.Error()))
	}
	customizable := customizableTypes(l.host)
	for _, f := range files {
		switch want, isKnown := labels[f.path]; {
		case err != nil:
			l.fail(f.path, err)
		case slices.Contains(customizable, f.label.typeName()):
			delete(labels, f.path)
		case isKnown:
			labels[f.path] = f.label.withTypeOf(want)
		}
	}
	return labels
}

func (l *labeller) labelByPolicy(files []file) {
	labels := l.policyLabels(files)
	for _, f := range files {
		if want, isKnown := labels[f.path]; isKnown {
			l.set(f, want)
		}
	}
}

// LabelNew gives new paths the labels that the policy has for their names. The kernel has only given them their directory's.
func LabelNew(h *host.Host, paths ...string) error {
	if len(paths) == 0 || !IsEnabled(h) {
		return nil
	}
	l := newLabeller(h, h)
	var files []file
	for _, at := range paths {
		files = append(files, l.read(at))
	}
	l.labelByPolicy(files)
	return l.end()
}

// MkdirAll is os.MkdirAll for a path of the host, and labels the directories that it creates.
func MkdirAll(h *host.Host, dir string, mode fs.FileMode) error {
	missing := slices.DeleteFunc(append(host.Ancestors(dir), dir), func(at string) bool {
		_, err := os.Lstat(path.Join(h.Root, at))
		return err == nil
	})
	if err := os.MkdirAll(path.Join(h.Root, dir), mode); err != nil {
		return err
	}
	return LabelNew(h, missing...)
}

// LabelProgram gives a file the type of the programs in /usr/bin, which systemd may run. The file's path may have links.
func LabelProgram(h *host.Host, program string) error {
	if !IsEnabled(h) {
		return nil
	}
	l := newLabeller(h, h)
	if resolved, err := filepath.EvalSymlinks(program); err != nil {
		l.fail(program, err)
	} else {
		f := l.read(path.Join("/", strings.TrimPrefix(resolved, h.Root)))
		l.set(f, f.label.withTypeOf(l.read("/usr/bin").label))
	}
	return l.end()
}

// A LabelError names the paths that did not get their labels. Err is the first cause.
type LabelError struct {
	Paths []string
	Err   error
}

func (e *LabelError) Error() string {
	const most = 5
	var names []string
	for _, at := range e.Paths[:min(len(e.Paths), most)] {
		names = append(names, host.Quoted(at))
	}
	text := strings.Join(names, ", ")
	if more := len(e.Paths) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("set the SELinux label of %s: %v", text, e.Err)
}

func (e *LabelError) Unwrap() error { return e.Err }

// Hint returns advice for the user.
func (e *LabelError) Hint() string {
	if errors.Is(e.Err, errNoProgram) {
		return "install policycoreutils, and run restorecon -R on those paths"
	}
	return "compare ls -dZ with matchpathcon for those paths, and look for a denial with ausearch -m avc"
}

// Note has the run's report name the paths of a *LabelError, for a caller that must not fail. err may be nil.
func Note(h *host.Host, err error) {
	failed, ok := errors.AsType[*LabelError](err)
	if !ok {
		return
	}
	state := &h.Run
	if earlier, ok := errors.AsType[*LabelError](state.Unlabelled); ok {
		failed = &LabelError{Paths: lists.Union(earlier.Paths, failed.Paths), Err: earlier.Err}
	}
	state.Unlabelled = failed
}
