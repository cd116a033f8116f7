package accounts

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// maxOwned is how many paths are noted of one user or group.
const maxOwned = 10000

// A usage is what was found of some users and groups: the paths that belong to them, by number,
// and all processes.
type usage struct {
	uids, gids map[int][]string
	procs      []proc
	err        error
}

// A proc is a process with all its numbers.
type proc struct {
	pid        int
	name, unit string
	uids, gids []int
}

// A cache remembers which users and groups a run is about, and what they use.
type cache struct {
	mu sync.Mutex
	// names are the users and groups, by sort.
	names map[string][]string
	usage *usage
}

func cacheOf(w *port.World) *cache {
	return port.Remember(w, "accounts in use", func() *cache { return &cache{names: map[string][]string{}} })
}

// noteNames notes users or groups whose use may have to be known.
func noteNames(w *port.World, sort string, names []string) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names[sort] = append(c.names[sort], names...)
}

// An InUseError says that a user or group is in use by now, though the plan could remove it.
type InUseError struct {
	What string
	Use  []string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("remove the %s: it is in use: %s", e.What, firstFew(e.Use))
}

// Hint says what to do about it.
func (*InUseError) Hint() string { return "see to that, and run golem again" }

// mayBeFreed says, for the plan's last wave, whether programs run before it that may remove what uses a user or group.
func mayBeFreed(w *port.World, lastWave bool) bool { return lastWave && !w.Applying && w.AfterPrograms }

// freedReason tells of a user or group that goes only if that happens.
func freedReason(use []string) string {
	return "golem created it; it stays if it is still in use then: " + firstFew(use)
}

// inUse lists what uses a user or group at this point of the run: processes, and files outside
// its home. A number of -1 asks for nobody.
func inUse(w *port.World, uid, gid int, home string) ([]string, error) {
	u, err := usageOf(w, uid, gid)
	if err != nil {
		return nil, err
	}
	var use []string
	for _, p := range u.procs {
		if running, planned := systemd.Planned(w, p.unit); planned && !running {
			continue
		}
		if uid >= 0 && slices.Contains(p.uids, uid) || gid >= 0 && slices.Contains(p.gids, gid) {
			use = append(use, fmt.Sprintf("process %d (%s)", p.pid, host.Quoted(p.name)))
		}
	}
	stays := func(p string) bool {
		if home != "" && (p == home || host.Beneath(p, home)) || goesWithParent(w, p) {
			return false
		}
		n, foreseen := w.Planned(p)
		return !foreseen || n.Type != host.Absent && (uid >= 0 && n.UID == uid || gid >= 0 && n.GID == gid)
	}
	for _, p := range slices.Concat(u.uids[uid], u.gids[gid]) {
		if stays(p) {
			use = append(use, host.Quoted(p))
		}
	}
	return use, nil
}

// goesWithParent reports whether the run removes a directory above a path by this point.
func goesWithParent(w *port.World, p string) bool {
	return slices.ContainsFunc(host.Ancestors(p), func(dir string) bool {
		n, foreseen := w.Planned(dir)
		return foreseen && n.Type == host.Absent
	})
}

// keepsNoAccount reports whether a path is one of golem's backups, or a log or cache that no glyph manages.
func keepsNoAccount(w *port.World, p string) bool {
	if pathclass.KeepsNoUser.Has(path.Dir(p)) {
		return !w.Needed(p) && !w.HasPathRecord(p)
	}
	return slices.ContainsFunc(w.Host.OwnFiles, func(own string) bool { return host.Beneath(p, own) })
}

// usageOf searches the whole host, once for all users and groups of the run.
func usageOf(w *port.World, uid, gid int) (*usage, error) {
	all, err := passwd.Read(w)
	if err != nil {
		return nil, err
	}
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	if u := c.usage; u != nil {
		_, knowsUser := u.uids[uid]
		_, knowsGroup := u.gids[gid]
		if (uid < 0 || knowsUser) && (gid < 0 || knowsGroup) {
			return u, u.err
		}
	}
	u := &usage{uids: map[int][]string{}, gids: map[int][]string{}}
	for _, name := range c.names[UserSort] {
		line, _ := all.Line(passwd.PasswdFile, name)
		u.uids[passwd.Number(line, passwd.PasswdUID)] = nil
	}
	for _, name := range c.names[GroupSort] {
		line, _ := all.Line(passwd.GroupFile, name)
		u.gids[passwd.Number(line, passwd.GroupGID)] = nil
	}
	u.uids[uid], u.gids[gid] = nil, nil
	delete(u.uids, -1)
	delete(u.gids, -1)
	u.procs = processes(w.Host)
	u.err = passwd.WalkFiles(w.Host, func(p string, st *unix.Stat_t) {
		if !keepsNoAccount(w, p) {
			u.note(p, st)
		}
	})
	c.usage = u
	return u, u.err
}

// note notes a path if it belongs to one of the users or groups.
func (u *usage) note(p string, st *unix.Stat_t) {
	if paths, ok := u.uids[int(st.Uid)]; ok && len(paths) < maxOwned {
		u.uids[int(st.Uid)] = append(paths, p)
	}
	if paths, ok := u.gids[int(st.Gid)]; ok && len(paths) < maxOwned {
		u.gids[int(st.Gid)] = append(paths, p)
	}
}

// processes lists the running processes. One that ends meanwhile is left out, and so is one in a container: its numbers are
// those of users there.
func processes(h *host.Host) []proc {
	names, err := h.ReadDir("/proc")
	if err != nil {
		return nil
	}
	contained := func(pid string) bool {
		own, err := os.Readlink(path.Join(h.Root, "proc/self/ns/pid"))
		theirs, terr := os.Readlink(path.Join(h.Root, "proc", pid, "ns/pid"))
		return err == nil && terr == nil && own != theirs
	}
	var all []proc
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		text, err := os.ReadFile(path.Join(h.Root, "proc", name, "status"))
		if err != nil || contained(name) {
			continue
		}
		p := proc{pid: pid}
		for line := range strings.Lines(string(text)) {
			word, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
			switch word {
			case "Name":
				p.name = strings.TrimSpace(rest)
			case "Uid":
				p.uids = numbers(rest)
			case "Gid":
				p.gids = append(p.gids, numbers(rest)...)
			case "Groups":
				p.gids = append(p.gids, numbers(rest)...)
			}
		}
		p.unit = host.ServiceOf(path.Join(h.Root, "proc", name, "cgroup"))
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b proc) int { return a.pid - b.pid })
	return all
}

func numbers(text string) []int {
	var all []int
	for word := range strings.FieldsSeq(text) {
		if n, err := strconv.Atoi(word); err == nil {
			all = append(all, n)
		}
	}
	return all
}
