//go:build amd64 || arm64

package watch

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

// A process is a watched thread, by its id.
type process int

func (p process) file(name string) string { return proc.Of(int(p)).Path(name) }

// read fills buf from the process's memory, as far as that is mapped.
func (p process) read(at uint64, buf []byte) ([]byte, error) {
	const page = 4096 // split the read at a page boundary: a range that reaches an unmapped page fails entirely
	first := min(len(buf), int(page-at%page))
	remote := []unix.RemoteIovec{{Base: uintptr(at), Len: first}, {Base: uintptr(at) + uintptr(first), Len: len(buf) - first}}
	n, err := unix.ProcessVMReadv(int(p), []unix.Iovec{{Base: &buf[0], Len: uint64(len(buf))}}, remote, 0)
	return buf[:max(n, 0)], err
}

// text reads a string from the process's memory; "" for a null pointer.
func (p process) text(at uint64) (string, error) {
	if at == 0 {
		return "", nil
	}
	for _, size := range []int{256, unix.PathMax} {
		data, err := p.read(at, make([]byte, size))
		if text, _, whole := bytes.Cut(data, []byte{0}); whole || err != nil {
			return string(text), err
		}
	}
	return "", unix.ENAMETOOLONG
}

// resolve resolves name as the process would, relative to its descriptor dirfd. It returns "" if the call cannot
// succeed, or the descriptor is not a path.
func (p process) resolve(dirfd int32, name string, follow bool) (string, error) {
	start := "cwd"
	if path.IsAbs(name) {
		start = "root"
	} else if dirfd != unix.AT_FDCWD {
		start = "fd/" + strconv.Itoa(int(dirfd))
	}
	at, err := p.link(start)
	if err != nil || !path.IsAbs(at) {
		return "", err
	}
	const maxLinks = 40
	name = strings.TrimRight(name, "/")
	if dir, last := path.Split(name); dir != "" && isRealDir(at+"/"+dir) {
		at, name = path.Join(at, dir), last
	}
	rest := strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(at, rest[0])
		rest = rest[1:]
		if next == "/proc/self" || next == "/proc/thread-self" {
			next = path.Clean(p.file(""))
		}
		if next == at || (len(rest) == 0 && !follow) {
			at = next
			continue
		}
		target, err := os.Readlink(next)
		switch links++; {
		case err != nil && len(rest) > 0 && host.NoDir(err), links > maxLinks+strings.Count(name, "/"):
			return "", nil
		case err != nil:
			at = next
			links--
			continue
		case path.IsAbs(target) && host.Beneath(next, "/proc"): // links in /proc are already relative to the listener's root
			at, target = "/", p.inListenersRoot(target)
		case path.IsAbs(target):
			if at, err = p.link("root"); err != nil {
				return "", err
			}
		}
		rest = append(strings.Split(strings.TrimRight(target, "/"), "/"), rest...)
	}
	return at, nil
}

// link reads one of the process's links in /proc, like "cwd".
func (p process) link(name string) (string, error) {
	target, err := os.Readlink(p.file(name))
	return p.inListenersRoot(target), err
}

// inListenersRoot corrects the target of a link in /proc. If golem runs in a chroot, and the process in another mount
// namespace, the kernel begins the target with the path of that chroot.
func (p process) inListenersRoot(target string) string {
	if target == "/" {
		return target
	}
	root, err := os.Readlink(p.file("root"))
	isOutside := target != root && !host.Beneath(target, root)
	if err != nil || root == "/" || isOutside {
		return target
	}
	theirs, theirErr := os.Stat(p.file("root"))
	own, ownErr := os.Stat("/")
	if theirErr != nil || ownErr != nil || !os.SameFile(theirs, own) { // the process is in a chroot of its own
		return target
	}
	return path.Join("/", strings.TrimPrefix(target, root))
}

// isRealDir reports whether dir is a directory with no symbolic links in its path. This one call saves a readlink for
// each component.
func isRealDir(dir string) bool {
	fd, err := unix.Openat2(unix.AT_FDCWD, dir, &unix.OpenHow{
		Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS,
	})
	return err == nil && unix.Close(fd) == nil
}

// variable returns a variable of the environment that the process was started with.
func (p process) variable(name string) string {
	env, _ := os.ReadFile(p.file("environ")) // a process that has ended has none
	for line := range bytes.SplitSeq(env, []byte{0}) {
		if len(line) > len(name) && line[len(name)] == '=' && string(line[:len(name)]) == name {
			return string(line[len(name)+1:])
		}
	}
	return ""
}

// inherited returns an environment variable of the process, or of its nearest ancestor that has it. The search ends
// when it reaches the given ancestor. Ancestors matter because programs like su(1) clear the environment.
func (p process) inherited(name string, top process) string {
	for ; p > 1 && p != top; p = p.parent() {
		if value := p.variable(name); value != "" {
			return value
		}
	}
	return ""
}

// isHook reports whether the process belongs to a hook of apt or dpkg, judging by the environment of its ancestors up
// to the given one. apt sets DPKG_FRONTEND_LOCKED for its hooks and for dpkg. dpkg sets DPKG_HOOK_ACTION for its own
// hooks.
func (p process) isHook(top process) bool {
	const lockedByApt = "DPKG_FRONTEND_LOCKED"
	isBelowApt := false
	for ; p > 1; p = p.parent() {
		name, _ := os.ReadFile(p.file("comm")) // a process that has ended has none
		switch {
		// The prefix also matches dpkg-preconfigure, the hook that runs the packages' config scripts.
		case bytes.HasPrefix(name, []byte("dpkg")), p.variable("DPKG_MAINTSCRIPT_PACKAGE") != "":
			return false
		case p == top:
			return isBelowApt && p.variable(lockedByApt) == ""
		case p.variable("DPKG_HOOK_ACTION") != "":
			return true
		}
		isBelowApt = isBelowApt || p.variable(lockedByApt) != ""
	}
	return isBelowApt // a hook's background job, like git gc
}

// parent returns the parent of the process; 0 if it has ended.
func (p process) parent() process { return process(proc.Of(int(p)).Parent()) }

// withVariable returns the name and PID of each process whose environment has name=value.
func withVariable(name, value string) []string {
	var names []string
	all, _ := proc.All("/") // the watcher does not start without /proc
	for _, p := range all {
		if process(p.PID).variable(name) != value {
			continue
		}
		if program := p.Name(); program != "" {
			names = append(names, fmt.Sprintf("%s (process %d)", host.Quoted(program), p.PID))
		}
	}
	return names
}

// born returns the earliest time at which a path is known to have existed. The birth time alone is not enough:
// overlayfs resets it when it copies a file to the upper layer. So the time of the last change counts, too.
func born(full string, st fs.FileInfo) int64 {
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, full, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &x) != nil || x.Mask&unix.STATX_BTIME == 0 {
		return st.ModTime().UnixNano()
	}
	return min(st.ModTime().UnixNano(), x.Btime.Sec*1e9+int64(x.Btime.Nsec))
}
