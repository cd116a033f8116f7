package capture

import (
	"bufio"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
)

// dpkgStatus is dpkg's list of packages, and autoMarks apt's list of those that nobody asked for.
const (
	dpkgStatus = "/var/lib/dpkg/status"
	autoMarks  = "/var/lib/apt/extended_states"
)

// toolBackups are what useradd and the like keep of the file before their last change.
var toolBackups = []string{"/etc/passwd-", "/etc/group-", "/etc/shadow-", "/etc/gshadow-", "/etc/subuid-", "/etc/subgid-"}

// counts says whether a change is one of the command's. Caches that programs make anew are not, nor lines in the
// host's logs. What cannot be put in place is an error.
func (c *comparison) counts(i int, rel, at string, before, after host.Node) (bool, error) {
	switch {
	case at == "/etc/ld.so.cache" || within(at, "/var/cache/ldconfig"):
		c.out.Libraries = true
		return false, nil
	case within(at, "/var/cache/man"), at == "/etc/.pwd.lock", slices.Contains(toolBackups, at), within(at, "/var/log") && before.Type == host.File:
		return false, nil
	case slices.ContainsFunc(c.h.OwnFiles, func(own string) bool { return within(at, own) }):
		return false, &RefusedError{fmt.Sprintf("it changes %s, golem's own journal", host.Quoted(at))}
	case c.opts.Counts != nil && !c.opts.Counts(at, before):
		return false, nil
	case len(c.opts.Only) > 0 && !slices.ContainsFunc(c.opts.Only, func(dir string) bool { return within(at, dir) }):
		c.out.Outside++
		return false, nil
	case after.Type == host.Special && c.isSocket(i, rel):
		return false, nil // what listened has ended
	case after.Type == host.Special || before.Type == host.Special:
		return false, &RefusedError{fmt.Sprintf("it changes %s, a device, a socket or a pipe", host.Quoted(at))}
	case host.CheckFlags(at, after) != nil:
		return false, &RefusedError{fmt.Sprintf("it makes %s immutable or append-only (chattr), which golem could not undo", host.Quoted(at))}
	case before.Mount:
		return false, &RefusedError{fmt.Sprintf("it changes %s, on which something is mounted", host.Quoted(at))}
	case at == dpkgStatus:
		c.out.Packages = append([]string{}, c.installed(i, rel)...)
		if !c.opts.Packages {
			return false, &PackagesError{c.out.Packages}
		}
	}
	if err := host.CheckFlags(at, before); err != nil {
		return false, err
	}
	c.out.accounts = c.out.accounts || changeset.IsAccounts(at)
	return true, nil
}

// A RefusedError says that golem does not put in place what a command did.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why + "; nothing was changed" }

// Retryable says that another try would do the same.
func (*RefusedError) Retryable() bool { return false }

// isSocket says whether a path of a layer is a socket.
func (c *comparison) isSocket(i int, rel string) bool {
	dir, name := host.Split(rel)
	fd, err := c.view[i].Fd(dir)
	var st unix.Stat_t
	return err == nil && unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK
}

// installed lists the packages that the command installed by name.
func (c *comparison) installed(i int, rel string) []string {
	view := c.out.cage.views[i]
	was, is := stanzas(c.h, dpkgStatus), stanzas(view, rel)
	auto := stanzas(view, strings.TrimSuffix(rel, dpkgStatus)+autoMarks)
	maps.DeleteFunc(is, func(name, text string) bool {
		const there = "Status: install ok installed\n"
		return !strings.Contains(text, there) || strings.Contains(was[name], there) || strings.Contains(auto[name], "Auto-Installed: 1\n")
	})
	return slices.Sorted(maps.Keys(is))
}

// stanzas reads a file of paragraphs, by the package that each is about. What cannot be read has none.
func stanzas(h *host.Host, file string) map[string]string {
	all := map[string]string{}
	f, err := h.OpenAt(file)
	if err != nil {
		return all
	}
	defer f.Close()
	name := ""
	lines := bufio.NewScanner(f)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		line := lines.Text()
		if own, ok := strings.CutPrefix(line, "Package: "); ok {
			name = own
		}
		if strings.HasPrefix(line, "Status: ") || strings.HasPrefix(line, "Auto-Installed: ") {
			all[name] += line + "\n"
		}
	}
	return all
}
