package machine

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// How a path that moves by itself is compared.
type compared int

const (
	wholly   compared = iota // with all that PathLine tells
	untimed                  // without its mtime
	presence                 // that it is there: type, mode and owner
	nowhere                  // not at all
)

// moving is every path that is not compared in full, and why. A pattern that ends in
// /** is what lies below a directory, the directory itself not. The first that matches
// counts.
var moving = []struct {
	pattern string
	as      compared
	why     string
}{
	{"/proc/**", nowhere, "the kernel's"},
	{"/sys/**", nowhere, "the kernel's"},
	{"/dev/**", nowhere, "made at boot"},
	{"/srv/repo/**", nowhere, "the archive: not of the host, and tests change it"},
	{"/data/srv/repo/**", nowhere, "the archive of a host with a past"},
	{"/root/site", nowhere, "the test's scroll"},
	{"/root/site/**", nowhere, "the test's scroll"},
	{"/srv/disk/swap", presence, "mkswap gives each swap space another UUID"},
	{"/srv/www/app/.git/**", nowhere, "git notes in it when it did what; what is checked out is compared"},
	{"/var/lib/golem", nowhere, "golem's journal stays, that is its purpose"},
	{"/var/lib/golem/**", nowhere, "golem's journal stays, that is its purpose"},

	// What is compared as podman tells it.
	{"/var/lib/containers/**", nowhere, "podman's database, and the layers of images and containers"},
	{"/run/containers/**", nowhere, "what of containers runs"},
	{"/var/lib/docker/**", nowhere, "docker's database, and the layers of images and containers"},
	{"/var/lib/containerd/**", nowhere, "what of containers runs"},
	{"/run/containerd/**", nowhere, "what of containers runs"},
	{"/run/docker/**", nowhere, "what of containers runs"},
	{"/etc/containers/networks/*.json", presence, "when it was made, and its id"},
	{"/etc/cni/net.d/*.conflist", presence, "the same for podman 3; Pods compares the rest"},
	{"/run/runc", nowhere, "made by the first container"},
	{"/run/runc/**", nowhere, "what of containers runs"},
	{"/run/netns", nowhere, "made by the first container"},
	{"/run/netns/**", nowhere, "a container's network has a random name"},
	{"/run/libpod/**", nowhere, "podman's locks"},
	{"/var/lib/cni", nowhere, "made by the first container of podman 3"},
	{"/var/lib/cni/**", nowhere, "the addresses that podman 3 gave to containers"},
	{"/var/cache/containers", nowhere, "made by the first name that podman 3 looks up"},
	{"/var/cache/containers/**", nowhere, "a cache of names"},

	// What is compared as the dump of a server.
	{"/var/lib/postgresql/*/main/**", nowhere, "a running server writes its files at any time"},
	{"/run/postgresql/*.pg_stat_tmp/**", nowhere, "before version 15, the server writes its statistics here at any time"},
	{"/var/lib/mysql/**", nowhere, "a running server writes its files at any time"},
	{"/var/lib/mariadb/**", nowhere, "a running server writes its files at any time"},

	// What programs write while they run.
	{"/run/systemd/**", nowhere, "systemd's memory of the units; that is compared as units"},
	{"/run/log/**", nowhere, "the log of systemd-journald"},
	{"/run/credentials/**", nowhere, "made and taken away with a service"},
	{"/run/user/**", nowhere, "made and taken away with a login"},
	{"/run/needrestart", nowhere, "made by the first run of dpkg"},
	{"/run/needrestart/unpacked", nowhere, "needrestart's note that it has not run since dpkg did; golem suspends it"},
	{ChrootDir, nowhere, "another machine, whose builder this is"},
	{"/run/ufw.lock", nowhere, "made by the first call of ufw, as in its trigger for a package with a profile"},
	{"/run/runit", nowhere, "the script of openssh-server creates it, also on a host without runit"},
	{"/run/lock/**", presence, "lock files hold the pid of who held them last"},
	{"/run/**", presence, "pid files and sockets are new whenever a service starts"},
	{"/tmp/systemd-private-*", nowhere, "a service's private /tmp has a random name"},
	{"/tmp/systemd-private-*/**", nowhere, "a service's private /tmp has a random name"},
	{"/var/tmp/systemd-private-*", nowhere, "a service's private /var/tmp has a random name"},
	{"/var/tmp/systemd-private-*/**", nowhere, "a service's private /var/tmp has a random name"},
	{"/var/log/journal/**", nowhere, "the log of systemd-journald"},
	{"/var/log/apt/**", nowhere, "apt's log of what it did"},
	{"/var/log/wtmp.db", nowhere, "Debian 13's sshd notes each login there"},
	{"/var/log/**", presence, "logs grow"},
	{"/var/lib/postfix/*", presence, "postfix's lock, random seed and cache"},
	{"/var/spool/postfix/pid/*", presence, "pid files are new whenever a service starts"},
	{"/var/spool/postfix/etc/*", untimed, "postfix copies them into its chroot at every start"},
	{"/var/spool/postfix/restart", untimed, "every upgrade of postfix touches it, and a rollback leaves the queue as it is"},
	{"/var/spool/postfix/incoming/*", nowhere, "mail on its way"},
	{"/var/spool/postfix/active/*", nowhere, "mail on its way"},
	{"/var/lib/systemd/random-seed", nowhere, "random"},
	{"/var/lib/systemd/timers", nowhere, "systemd makes it for the stamp of the first timer"},
	{"/var/lib/systemd/timers/**", nowhere, "when timers last ran"},
	{"/var/lib/systemd/timesync/**", nowhere, "the time"},

	// What is compared as packages.
	{"/var/lib/dpkg/status", nowhere, "rewritten whole in any order; compared by stanza"},
	{"/var/lib/dpkg/status-old", nowhere, "dpkg's backup"},
	{"/var/lib/dpkg/available-old", nowhere, "dpkg's backup"},
	{"/var/lib/dpkg/diversions-old", nowhere, "dpkg's backup"},
	{"/var/lib/dpkg/statoverride-old", nowhere, "dpkg's backup"},
	{"/var/lib/dpkg/tmp.ci", nowhere, "a dpkg that was killed leaves it, and the next one clears it"},
	{"/var/lib/dpkg/tmp.ci/**", nowhere, "a dpkg that was killed leaves it, and the next one clears it"},
	{"/var/lib/dpkg/lock*", nowhere, "made by the first dpkg"},
	{"/var/lib/dpkg/triggers/Lock", nowhere, "made by the first dpkg"},
	{"/var/lib/dpkg/triggers/Unincorp", untimed, "dpkg rewrites it whenever it runs"},
	{"/var/lib/dpkg/triggers/File", untimed, "dpkg rewrites it for every package with triggers"},
	{"/var/lib/dpkg/diversions", untimed, "dpkg-divert rewrites it whole"},
	{"/var/lib/dpkg/statoverride", untimed, "dpkg-statoverride rewrites it whole"},
	{"/var/lib/dpkg/alternatives/*", untimed, "update-alternatives rewrites it whole"},
	{"/var/lib/apt/extended_states", nowhere, "rewritten whole in any order; compared by package"},
	{"/var/lib/apt/lists/**", nowhere, "what the archive has: a cache"},
	{"/var/cache/apt/**", nowhere, "a cache"},
	{"/var/cache/debconf/*-old", nowhere, "debconf's backup"},
	{"/var/cache/debconf/tmp.ci", nowhere, "where debconf unpacks questions, since Debian 13"},
	{"/var/cache/debconf/*.dat", nowhere, "rewritten whole in any order; compared by question"},
	{"/var/lib/rpm/**", nowhere, "SQLite; compared by package"},
	{"/usr/lib/sysimage/rpm/**", nowhere, "the same, since Enterprise Linux 10"},
	{"/var/lib/dnf/**", nowhere, "dnf's history; the reasons in it are compared by package"},
	{"/var/cache/dnf/**", nowhere, "a cache"},

	// What tools rewrite whole at every change, to the same bytes once it is undone.
	{"/var/cache/ldconfig/aux-cache", nowhere, "a cache, with the times of the libraries"},
	{"/etc/ld.so.cache", untimed, "ldconfig rewrites it whenever it runs"},
	{"/var/lib/ucf/*.[0-9]", nowhere, "ucf's backups"},
	{"/var/lib/ucf/registry", presence, "the scripts of some packages leave theirs in it"},
	{"/etc/passwd", untimed, "useradd and userdel rewrite it whole"},
	{"/etc/group", untimed, "groupadd and groupdel rewrite it whole"},
	{"/etc/shadow", untimed, "useradd and userdel rewrite it whole"},
	{"/etc/gshadow", untimed, "groupadd and groupdel rewrite it whole"},
	{"/etc/subuid", untimed, "useradd and userdel rewrite it whole"},
	{"/etc/subgid", untimed, "useradd and userdel rewrite it whole"},
	{"/etc/passwd-", nowhere, "the one before the last change"},
	{"/etc/group-", nowhere, "the one before the last change"},
	{"/etc/shadow-", nowhere, "the one before the last change"},
	{"/etc/gshadow-", nowhere, "the one before the last change"},
	{"/etc/subuid-", nowhere, "the one before the last change"},
	{"/etc/subgid-", nowhere, "the one before the last change"},
	{"/etc/.pwd.lock", nowhere, "made by the first useradd"},
}

// comparison says how a path is compared.
func comparison(name string) compared {
	for _, rule := range moving {
		if dir, below := strings.CutSuffix(rule.pattern, "/**"); below {
			if strings.HasPrefix(name, dir+"/") {
				return rule.as
			}
			parts := strings.Count(dir, "/") + 1
			if head := strings.SplitN(name, "/", parts+1); len(head) > parts && strings.Contains(dir, "*") {
				if ok, _ := path.Match(dir, strings.Join(head[:parts], "/")); ok {
					return rule.as
				}
			}
		} else if ok, _ := path.Match(rule.pattern, name); ok {
			return rule.as
		}
	}
	return wholly
}

// Print is the whole machine's fingerprint: every path, mount, package, mark, debconf answer,
// unit file, unit that runs or failed, unit that systemd knows an older version of, and the
// packet filter's rules or, on a host with podman, all that podman has.
func (m *Machine) Print() []string {
	m.T.Helper()
	if m.isOwnHost {
		return m.printOwnHost()
	}
	units := m.Units()
	var pods []string
	hasPodman := m.Exists("/usr/bin/podman")
	if hasPodman {
		pods = m.Pods() // before the paths: podman's first call makes some
	}
	lines := append(m.Paths(), m.unitFiles()...)
	lines = slices.Concat(lines, units, m.unitsOfUsers())
	lines = append(lines, m.Packages()...)
	lines = append(lines, MountLines(m.Read("/proc/1/mountinfo"))...)
	if hasPodman {
		return slices.Concat(lines, m.Catalogs(), pods, m.Projects()) // its rules in the packet filter follow what runs
	}
	if m.Exists("/usr/sbin/nft") {
		for line := range strings.Lines(m.Must("nft", "--stateless", "list", "ruleset")) {
			lines = append(lines, "nft "+strings.TrimRight(line, "\n"))
		}
	}
	return lines
}

// fleetingMount matches the mount points that come and go by themselves, or that systemd-nspawn names anew at each boot: those of
// logins, credentials, containers and control groups, and its own windows to the machine that runs the tests.
var fleetingMount = regexp.MustCompile(`^/(proc/|sys/|dev/(console|pts)|run/(user|credentials|host|netns|docker|containers|runc|systemd)(/|$)|var/lib/(containers|docker)(/|$))`)

// MountLines returns a line for each mount in the kernel's table, with its options and those of its file system.
func MountLines(table string) []string {
	var lines []string
	for line := range strings.Lines(table) {
		ofMount, ofSystem, _ := strings.Cut(strings.TrimSpace(line), " - ")
		own := strings.Fields(ofMount)
		if len(own) == 0 {
			continue
		}
		root, at, options := own[3], own[4], own[5]
		if strings.HasPrefix(ofSystem, "overlay ") {
			ofSystem = "overlay" // its options are the paths of this machine's layers
		}
		if !fleetingMount.MatchString(at) {
			lines = append(lines, fmt.Sprintf("mount %s %s of %s in %s", at, options, root, ofSystem))
		}
	}
	slices.Sort(lines)
	return lines
}

// Same wants the machine as it was.
func (m *Machine) Same(when string, want []string) {
	m.T.Helper()
	if diff := harness.Difference(want, m.Print()); diff != "" {
		m.T.Errorf("%s, the host is not as it was:\n%s", when, diff)
	}
}

var (
	Timed    = regexp.MustCompile(` mtime \S+`)
	measured = regexp.MustCompile(` (one with .*|links \d+) size .*$`)
)

// Packages is a line for every package dpkg knows, every package that apt marked as
// installed automatically, and every question in debconf's databases. On an rpm host, it is rpmLines.
func (m *Machine) Packages() []string {
	m.T.Helper()
	var lines []string // of its own: what stanzas returns is everybody's
	lines = append(lines, m.stanzas("/var/lib/dpkg/status", func(s stanza) string {
		return fmt.Sprintf("package %s:%s %s %s stanza %s", s.field("Package"), s.field("Architecture"), s.field("Status"), s.field("Version"), s.sum())
	})...)
	lines = append(lines, m.stanzas("/var/lib/apt/extended_states", func(s stanza) string {
		if s.field("Auto-Installed") != "1" {
			return ""
		}
		return fmt.Sprintf("automatic %s:%s", s.field("Package"), s.field("Architecture"))
	})...)
	for _, name := range []string{"config", "templates", "passwords"} {
		lines = append(lines, m.stanzas("/var/cache/debconf/"+name+".dat", func(s stanza) string {
			return fmt.Sprintf("debconf %s %s stanza %s", name, s.field("Name"), s.sum())
		})...)
	}
	lines = append(lines, m.rpmLines()...)
	slices.Sort(lines)
	return lines
}

type stanza string

func (s stanza) field(name string) string {
	_, rest, _ := strings.Cut("\n"+string(s), "\n"+name+": ")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func (s stanza) sum() string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(s))) }

var knownStanzas sync.Map // name and version of a file to its lines

// stanzas makes a line of every stanza of a file, if it is there; of one that it has seen before, on any machine, the
// same lines.
func (m *Machine) stanzas(name string, line func(stanza) string) []string {
	m.T.Helper()
	f, err := m.Open(name, unix.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	m.Check(err)
	defer f.Close()
	var st unix.Stat_t
	m.Check(unix.Fstat(int(f.Fd()), &st))
	key := struct {
		name string
		version
	}{name, versionOf(&st)}
	if lines, ok := knownStanzas.Load(key); ok {
		return lines.([]string)
	}
	text, err := io.ReadAll(f)
	m.Check(err)
	var lines []string
	for text := range strings.SplitSeq(string(text), "\n\n") {
		if text = strings.Trim(text, "\n"); text == "" {
			continue
		}
		if line := line(stanza(text)); line != "" {
			lines = append(lines, line)
		}
	}
	if settled(&st) {
		knownStanzas.Store(key, lines)
	}
	return lines
}

// unitFiles is a line for every unit file, and for every link to one, in /run: units that last until the next boot. Whether a
// unit is enabled, masked or static follows from those and from the files that paths has. systemd would say it, too, and
// takes half a second of the processor for that.
func (m *Machine) unitFiles() []string {
	m.T.Helper()
	var lines []string
	for _, dir := range []string{"system", "system.control", "system.attached", "transient", "generator", "generator.early", "generator.late"} {
		at := m.Inside("/run/systemd/" + dir)
		err := filepath.WalkDir(at, func(path string, entry fs.DirEntry, err error) error {
			name := filepath.Base(path)
			switch {
			case errors.Is(err, fs.ErrNotExist): // no such directory, or a unit that ended meanwhile
				return nil
			case err != nil || entry.IsDir() || unitFile.FindStringSubmatch(name) == nil:
				return err
			case strings.HasPrefix(name, "run-r") || strings.HasPrefix(name, "run-p"): // of a command that runs in a scope, with a name of its own
				return nil
			}
			to, _ := os.Readlink(path) // none, of a file
			lines = append(lines, fmt.Sprintf("unit file /run/systemd/%s/%s %s", dir, strings.TrimPrefix(path, at+"/"), to))
			return nil
		})
		m.Check(err)
	}
	return lines
}

// ownUnits are patterns of the units whose files may be others than the tree's, by what the machine's own layer and /run
// have of them: to ask for all units takes systemd longer than all else of a fingerprint. A name would have systemd load
// the unit, and a pattern does not.
func (m *Machine) ownUnits() []string {
	m.T.Helper()
	upper := filepath.Join(m.Dir, "upper")
	var patterns []string
	for _, dir := range []string{upper + "/etc/systemd", upper + "/usr/lib/systemd", upper + "/usr/local/lib/systemd", m.Inside("/run/systemd")} {
		for _, kind := range []string{"system*", "transient", "generator*"} {
			files, err := filepath.Glob(filepath.Join(dir, kind, "*"))
			m.Check(err)
			for _, file := range files {
				unit := unitFile.FindStringSubmatch(filepath.Base(file))
				if unit == nil {
					continue
				}
				name, kind := unit[1], unit[2]
				if name == "" || strings.HasSuffix(name, "@") || strings.HasSuffix(name, "-") { // it is of many units
					name += "*"
				}
				patterns = append(patterns, name+".["+kind[:1]+"]"+kind[1:])
			}
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

// unitFile is the name of a unit's file, or of a directory of drop-ins; one of those may be for all units of a type.
var unitFile = regexp.MustCompile(`^(?:(.+)\.)?(service|socket|timer|path|target|mount|automount|slice|swap|scope)(?:\.d)?$`)

// fleeting says that a unit comes and goes by itself.
func fleeting(unit string) bool {
	switch filepath.Ext(unit) {
	case ".device":
		return true
	case ".socket":
		return unit == "netavark-dhcp-proxy.socket" // it runs as long as that service does
	case ".target":
		passive := []string{"time-set.target", "time-sync.target", "nss-lookup.target", "remote-fs-pre.target", "rpcbind.target"}
		return strings.HasPrefix(unit, "network") || slices.Contains(passive, unit) // stays reached once a service waited for it
	case ".scope":
		return unit != "init.scope"
	case ".mount":
		return strings.HasPrefix(unit, "run-credentials-") || strings.HasPrefix(unit, "run-netns") || strings.HasPrefix(unit, "run-docker-netns") || strings.HasPrefix(unit, "run-runc-") || strings.HasPrefix(unit, "var-lib-containers-") // of containers that run
	case ".service", ".slice":
		switch unit { // started by who asks them something, they end after half a minute
		case "ldconfig.service", "systemd-journal-catalog-update.service", "systemd-sysusers.service", "systemd-update-done.service":
			return true // they run at the first boot alone
		case "systemd-hostnamed.service", "systemd-timedated.service", "systemd-localed.service", "netavark-dhcp-proxy.service":
			return true
		}
		if strings.HasPrefix(unit, "system-") && filepath.Ext(unit) == ".slice" {
			return true // systemd makes one for the instances of a template, and keeps it when they have stopped
		}
		return strings.HasPrefix(unit, "user-") || strings.HasPrefix(unit, "user@")
	}
	return false
}
