package uses

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/privatekey"
)

// mostFiles limits the number of files that are listed for one account.
const mostFiles = 10000

// An account is a user or group that golem plans to remove.
type account struct {
	*view
	passwd.ID
	name string
}

// OfAccount returns the files, processes, jobs and settings that still need a user or group. It ignores /etc/passwd
// and /etc/group. The first call of a run searches the disks.
func OfAccount(w *port.World, name string, id passwd.ID, going Going) []Use {
	a := account{newView(w, going), id, name}
	return slices.Concat(a.inGlyphs(), a.running(), a.inFiles(0), a.inOverrides(), a.inUnits(), a.inRules(), a.inSettings(), Unsearched(w))
}

// GainedBy returns the files that a new account has acquired since the given time in nanoseconds, and its
// dpkg-statoverride entries. It ignores logs, caches and temporary files.
func GainedBy(w *port.World, name string, id passwd.ID, since int64) []Use {
	a := account{newView(w, Going{Has: pathclass.IsPassing}), id, name}
	return slices.Concat(a.inFiles(since), a.inOverrides(), searchOf(w).gaps)
}

// RunningAs returns the processes that run as an account, without searching the disks.
func RunningAs(w *port.World, id passwd.ID) []Use {
	return account{view: newView(w, Going{}), ID: id}.running()
}

// NamingUser returns the units, cron jobs, sudo rules and settings that mention a user, without searching the disks.
func NamingUser(w *port.World, name string, uid int) []Use {
	a := account{newView(w, Going{Has: func(at string) bool { return isRemovedLater(w, at) }}), passwd.ID{Number: uid}, name}
	return slices.Concat(a.inOverrides(), a.inUnits(), a.inRules(crontabsDir+"/crontabs/"+name), a.inSettings())
}

// sort returns "user" or "group", which is also the name of the glyph argument that refers to such an account.
func (a account) sort() string {
	return a.pick(port.UserSort, port.GroupSort)
}

func (a account) is(word string) bool {
	return word == a.name || strings.TrimPrefix(word, "#") == strconv.Itoa(a.Number)
}

// pick returns group if the account is a group, and user otherwise.
func (a account) pick(user, group string) string {
	if a.Group {
		return group
	}
	return user
}

// inGlyphs finds the glyph that declares the account, and the `command` glyphs that run as it. Other glyphs that need
// the account show up when the files that they wrote are searched.
func (a account) inGlyphs() []Use {
	all := declared(a.w, a.sort(), a.name)
	for _, record := range a.w.RecordsOf("command") {
		for _, l := range record.Layers {
			if g := a.w.InForce(l.Key); g != nil && a.is(port.Str(g.Attrs, a.sort())) {
				all = append(all, Use{Way: Declared, Who: string(g.Key), Why: string(g.Key) + " runs as it"})
			}
		}
	}
	return all
}

func (a account) running() (all []Use) {
	for _, p := range a.processes() {
		if !slices.Contains(p.IDs, a.ID) {
			continue
		}
		program, err := os.Readlink(a.procFile(p, "exe"))
		if endsWithProgram := err == nil && a.After != nil && a.isUndone(program); !endsWithProgram {
			all = append(all, Use{Way: Running, Who: processName(p), Why: processName(p) + " runs as it", Unit: p.Unit})
		}
	}
	return all
}

func (v *view) procFile(p passwd.Process, name string) string {
	return proc.Under(v.w.Host.Root, p.PID).Path(name)
}

// inFiles finds the files, changed after the given time, that the account owns or that name it in an ACL. If the
// account were removed, a new account with the same ID would gain access to them.
func (a account) inFiles(since int64) (all []Use) {
	for e := range searchOf(a.w).entriesOf(a.ID) {
		n, changes := a.planned(e.path)
		isRemoved := changes && n.Type == host.Absent
		if isRemoved || e.ctime < since || a.keepsNoAccount(e.path) {
			continue
		}
		if changes {
			e.uid, e.gid = n.UID, n.GID
		}
		if n.Xattrs != nil || a.isUndone(e.path) {
			e.acl = namedIn(n.Xattrs)
		}
		if uid, gid, noted := passwd.PlannedOwner(a.w, e.path); noted {
			e.uid, e.gid = uid, gid
		}
		switch at := host.Quoted(e.path); {
		case len(all) == mostFiles:
			return all
		case e.belongsTo(a.ID):
			all = append(all, Use{Way: Owning, Who: at, Why: "it owns " + at, File: e.path})
		case slices.Contains(e.acl, a.ID) && !a.losesAccess(e.path):
			all = append(all, Use{Way: Named, Who: "the ACL of " + at, Why: "the ACL of " + at + " names it", File: e.path})
		}
	}
	return all
}

// keepsNoAccount reports whether a file is too unimportant to prevent its owner's removal: it is one of golem's own
// files, or a log or cache that no glyph manages.
func (v *view) keepsNoAccount(at string) bool {
	h := v.w.Host
	if pathclass.KeepsNoUser.Has(path.Dir(at)) {
		return !v.w.Needed(at) && !v.w.HasPathRecord(at) && !IsCachedKey(v.w, at)
	}
	isScratch := h.Scratch != "" && host.Beneath(path.Join(h.Root, at), h.Scratch)
	return isScratch || slices.ContainsFunc(h.OwnFiles, func(own string) bool { return at == own || host.Beneath(at, own) })
}

// IsCachedKey reports whether a path is a private key in a cache. Such a file keeps its owner, or the next account with the
// same ID could read the key.
func IsCachedKey(w *port.World, at string) bool {
	n, err := w.Lstat(at)
	return err == nil && privatekey.InCache(at, privatekey.OnHost(w.Host, at, n))
}

// losesAccess reports whether the plan has already removed an `access` glyph that gave the account rights to a path.
func (a account) losesAccess(at string) bool {
	for _, t := range a.w.Earlier {
		for _, g := range t.Drop {
			if g.Kind != "access" || !t.Removes() || !a.is(port.Str(g.Attrs, a.sort())) {
				continue
			}
			if _, top := a.resolve(port.Str(g.Attrs, "path")); at == top || host.Beneath(at, top) {
				return true
			}
		}
	}
	return false
}

// inOverrides finds the account in dpkg-statoverride's list. dpkg refuses to run if that list names a missing account.
func (a account) inOverrides() []Use {
	overrides, err := dpkg.StatOverrides(a.w.Host)
	if err != nil {
		return []Use{unknown(dpkg.StatOverrideFile, err.Error())}
	}
	if _, changes := a.planned(dpkg.StatOverrideFile); changes {
		overrides = a.head(dpkg.StatOverrideFile, host.MaxEditSize)
	}
	for line := range strings.Lines(overrides) {
		user, rest, _ := strings.Cut(line, " ")
		group, _, _ := strings.Cut(rest, " ")
		if a.is(a.pick(user, group)) {
			return []Use{{Way: Named, Who: "dpkg-statoverride", Why: "dpkg-statoverride names it", File: dpkg.StatOverrideFile}}
		}
	}
	return nil
}

func (a account) inUnits() (all []Use) {
	keys := []string{"User", "SocketUser"}
	if a.Group {
		keys = []string{"Group", "SocketGroup", "SupplementaryGroups"}
	}
	for _, at := range a.files(host.UnitDirs...) {
		for line := range settings(a.read(at)) {
			key, value, _ := strings.Cut(line, "=")
			if !slices.Contains(keys, strings.TrimSpace(key)) || !slices.ContainsFunc(words(value), a.is) {
				continue
			}
			if unit := a.unitOf(at); unit != "" {
				all = append(all, Use{Way: Named, Who: host.Quoted(unit), Why: host.Quoted(unit) + " runs as it", File: at, Unit: unit})
			}
			break
		}
	}
	return all
}

// inRules finds the account in cron jobs and sudo rules. crontabs lists user crontabs to read in addition to root's.
func (a account) inRules(crontabs ...string) (all []Use) {
	for _, at := range a.files(append(crontabs, "/etc/crontab", "/etc/cron.d", crontabsDir+"/crontabs/root", "/etc/sudoers", "/etc/sudoers.d")...) {
		for line := range settings(a.read(at)) {
			if a.isInRule(at, line) {
				all = append(all, Use{Way: Named, Who: host.Quoted(at), Why: host.Quoted(at) + " names it", File: at})
				break
			}
		}
	}
	return all
}

func (a account) isInRule(file, line string) bool {
	if isCrontab(file) {
		user, command := cronJob(file, line)
		return !a.Group && (user == a.name || switchesTo(command, a.name))
	}
	name := a.name
	if a.Group {
		name = "%" + name
	}
	accounts, _, _ := strings.Cut(line, "/") // ignore the command and its arguments
	return slices.Contains(words(accounts), name)
}

// inSettings finds the account in the configuration of programs that fail if it is missing, like logrotate. It leaves
// Use.File empty, because such a setting needs only the name: it still works if an upgrade deletes and recreates the
// account.
func (a account) inSettings() (all []Use) {
	for _, at := range a.files(tmpfilesDir, "/etc/logrotate.conf", "/etc/logrotate.d", "/etc/php", "/etc/supervisor") {
		for line := range settings(a.read(at)) {
			user, group := accountsIn(at, line)
			isNamed := a.pick(user, group) == a.name
			if isNamed && !isRemovedLater(a.w, at) {
				all = append(all, Use{Way: Named, Who: host.Quoted(at), Why: host.Quoted(at) + " names it"})
				break
			}
		}
	}
	return all
}

// accountsIn returns the user and the group in a line of systemd-tmpfiles, logrotate, PHP-FPM or supervisor; "" for none.
func accountsIn(file, line string) (user, group string) {
	word := append(words(line), "", "", "", "", "")
	if host.Beneath(file, tmpfilesDir) {
		return word[3], word[4]
	}
	switch word[0] {
	case "su":
		return word[1], word[2]
	case "create", "createolddir":
		return word[2], word[3]
	case "user", "listen.owner":
		return word[1], ""
	case "group", "listen.group":
		return "", word[1]
	}
	return "", ""
}
