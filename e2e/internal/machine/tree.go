package machine

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// TreeRecipe is all that a machine's tree is made from. Whoever changes a step below
// raises its version, and the next run of the tests makes the tree anew.
var TreeRecipe = struct {
	version  string
	suite    string
	Packages []string // beside what minbase has
	archive  []string // in the tree's own archive, to install from, with all they depend on
	Disabled []string // what changes a host by itself
	// generators make units of things that no host here has. systemd starts each at every daemon-reload, which takes
	// more than the reload itself.
	generators []string
	// started is what systemd's own links start at boot. Debian has many more, for hardware, consoles and file systems
	// that no host here has: half of a boot, and of what systemd goes through at every daemon-reload.
	started []string
	// units are systemd's own that every host here has. They name fifty others, which systemd loads as well.
	units []string
}{
	version:  "10",
	suite:    Suite,
	Packages: []string{"systemd", "systemd-sysv", "dbus", "apt", "ca-certificates", "procps", "iproute2", "openssh-server", "openssh-client", "nftables", "e2fsprogs"},
	archive: []string{
		"nginx-light", "cron", "git", "python3", "python3-yaml", "sudo", "unbound", "php-cli", "mariadb-client-core", "samba-common-bin", "libglib2.0-0", "locales",
		"postgresql", "docker-compose", "unattended-upgrades", "kmod",
	},
	Disabled: []string{"apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "e2scrub_all.timer", "e2scrub_reap.service", "fstrim.timer", "getty@tty1.service", "systemd-pstore.service"},
	generators: []string{
		"systemd-cryptsetup-generator", "systemd-debug-generator", "systemd-getty-generator", "systemd-gpt-auto-generator",
		"systemd-hibernate-resume-generator", "systemd-integritysetup-generator", "systemd-rc-local-generator", "systemd-run-generator",
		"systemd-system-update-generator", "systemd-sysv-generator", "systemd-veritysetup-generator",
	},
	started: []string{
		"dbus.service", "dbus.socket", "systemd-journald.service", "systemd-journald.socket", "systemd-journald-dev-log.socket",
		"systemd-tmpfiles-setup.service",
	},
	units: []string{
		"basic.target", "local-fs.target", "multi-user.target", "network.target", "paths.target", "remote-fs.target", "shutdown.target",
		"slices.target", "sockets.target", "swap.target", "sysinit.target", "timers.target", "umount.target",
		"systemd-journald.service", "systemd-journald.socket", "systemd-journald-dev-log.socket", "systemd-tmpfiles-setup.service",
	},
}

// renamed has what packages of the recipe are called in older releases.
var renamed = map[string]map[string]string{
	"bullseye": {"mariadb-client-core": "mariadb-client-core-10.5"},
	"jammy":    {"mariadb-client-core": "mariadb-client-core-10.6"},
}

// archivePackages are what the tree's own archive is made of, by the names of a release.
func archivePackages(suite string) []string {
	names := slices.Clone(TreeRecipe.archive)
	for i, name := range names {
		names[i] = cmp.Or(renamed[suite][name], name)
	}
	return names
}

// archiveSource is the only source of packages that a machine knows: its own archive.
const archiveSource = "deb [trusted=yes] file:/srv/repo ./\n"

// LeanApt has apt leave out what takes a third of its time and shows nothing: a log of what it asked its own planner, tables
// for a hundred thousand packages, asking dpkg for architectures, and putting off a shutdown. unasked has it ask no questions
// before it unpacks packages, where none has any.
const (
	LeanApt     = "/etc/apt/apt.conf.d/71tests"
	LeanAptText = "Dir::Log::Planner \"\";\nAPT::Cache-HashTableSize \"1009\";\nAPT::Architectures \"" + runtime.GOARCH + "\";\nDPkg::Inhibit-Shutdown \"0\";\n"
	Unasked     = "/etc/apt/apt.conf.d/72tests"
	unaskedText = "#clear DPkg::Pre-Install-Pkgs;\n"
)

// BaseTree is the Debian tree that every machine is a layer over. It is made once
// and kept in the user's cache.
var BaseTree = sync.OnceValues(func() (string, error) {
	cache, err := harness.CacheDir()
	if err != nil {
		return "", err
	}
	key := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, TreeRecipe, archiveSource)))[:16]
	tree, err := CachedTree(cache, key, func(tree string) error { return makeTreeOf(Suite, tree, archivePackages(Suite)) })
	if err != nil {
		return "", err
	}
	forgetOldTrees(cache, key)
	if HasUbuntusWays {
		return ubuntuTree(cache, tree)
	}
	if IsTesting {
		return testingTree(cache, tree)
	}
	return tree, nil
})

// CachedTree is a tree of the cache, made if it is not there, and held as long as the
// tests run.
func CachedTree(cache, key string, make func(tree string) error) (string, error) {
	lock, err := os.OpenFile(filepath.Join(cache, key+".lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", err
	}
	tree, err := lockedTree(lock, filepath.Join(cache, key), make)
	if err != nil {
		lock.Close()
		return "", err
	}
	heldTreeLocks.Store(key, lock)
	return tree, nil
}

// lockedTree makes the tree if it is not there. All who use it share the lock as long as they
// live, so that none takes it for unused.
func lockedTree(lock *os.File, tree string, make func(tree string) error) (string, error) {
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_SH); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	began, did := time.Now(), "waited for"
	err := harness.Exclusively(tree+".making", func() error {
		_, err := os.Stat(tree)
		if errors.Is(err, os.ErrNotExist) {
			began, did = time.Now(), "made"
			return make(tree)
		}
		return err
	})
	if err != nil {
		return "", err
	}
	now := time.Now()
	if took := now.Sub(began); took > time.Second { // the runner subtracts this time from the story's
		fmt.Fprintf(os.Stderr, "%s the tree %s: %s\n", did, treeName(tree), took.Round(time.Second/10))
	}
	return tree, os.Chtimes(lock.Name(), now, now) // when it was last used
}

// treeName returns the name of a cached tree without the hashes of its recipes.
func treeName(tree string) string {
	return cmp.Or(strings.Trim(recipeHash.ReplaceAllString(filepath.Base(tree), ""), "-"), "base")
}

var recipeHash = regexp.MustCompile(`[0-9a-f]{12,}`)

var heldTreeLocks sync.Map // key to file: a lock goes with its last open file

// makeTreeOf makes a release's tree from the first mirror that has it, with the named packages in its archive.
func makeTreeOf(suite, tree string, archive []string) error {
	mirrors := append([]string{""}, OwnMirrors()...)
	if namedMirror != "" {
		mirrors = []string{namedMirror}
	} else if IsUbuntu {
		return fmt.Errorf("make a tree of %s: GOLEM_MIRROR must name a mirror of Ubuntu", Suite)
	}
	var errs []error
	for _, mirror := range mirrors {
		err := Unsynced(tree, func(root string) error {
			if err := Debootstrap(suite, root, mirror); err != nil {
				return err
			}
			return finishTree(root, archive)
		})
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// Debootstrap makes a bare tree; with no mirror, from the one that debootstrap knows.
func Debootstrap(suite, tree, mirror string) error {
	args := []string{"--variant=minbase", "--include=" + strings.Join(TreeRecipe.Packages, ","), suite, tree}
	if mirror != "" {
		args = append(args, mirror)
	}
	if IsUbuntu { // all its releases have the script of this one, and an older debootstrap lacks their names
		args = slices.Concat([]string{"--components=main,universe"}, args, []string{"gutsy"})
	}
	return harness.Quiet(exec.Command("debootstrap", args...))
}

// namedMirror is the only mirror to use, if it is not empty.
var namedMirror = os.Getenv("GOLEM_MIRROR")

// OwnMirrors is where this machine's own apt gets Debian from, if it does. Where it has one suite, there are others.
func OwnMirrors() []string {
	if namedMirror != "" {
		return []string{namedMirror}
	}
	out, err := exec.Command("apt-get", "indextargets", "--format", "$(RELEASE) $(COMPONENT) $(REPO_URI)", "Created-By: Packages").Output()
	if err != nil {
		return nil // a machine without apt has none
	}
	var found []string
	for line := range strings.Lines(string(out)) {
		f := strings.Fields(line)
		if len(f) == 3 && f[1] == "main" && !strings.Contains(f[0], "-") { // a release, not its updates
			found = append(found, strings.TrimSuffix(f[2], "/"))
		}
	}
	return found
}

// finishTree makes a bare tree a host that holds still and needs no network.
func finishTree(tree string, archive []string) error {
	in := InTree(tree)
	// What debootstrap fetched stays: a host's archive has what the host has.
	steps := []func() error{
		func() error { return updateFromMirror(tree) },
		func() error {
			return in(slices.Concat([]string{"apt-get", "install", "--yes", "--download-only", "--no-install-recommends"}, archive)...)
		},
		func() error { return fillArchive(tree) },
		func() error { return in("apt-get", "clean") },
		func() error { return os.RemoveAll(filepath.Join(tree, "var/lib/apt/lists")) },
		func() error { return in("apt-get", "update") },
		func() error { return in(append([]string{"systemctl", "disable"}, TreeRecipe.Disabled...)...) },
		func() error { return leanSystemd(tree) },
		// dpkg and apt write their databases once in the form they keep them in.
		func() error { return in("apt-mark", "hold", "apt") },
		func() error { return in("apt-mark", "unhold", "apt") },
		func() error { return in("apt-get", "check") }, // whose cache of all that is true on every machine, until something changes
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// InTree runs commands in a tree that is not booted.
func InTree(tree string) func(argv ...string) error {
	return func(argv ...string) error {
		enter := []string{"chroot", tree}
		if HasRustTools { // their stat reads the table of mounts
			enter = append([]string{"unshare", "--mount-proc=" + filepath.Join(tree, "proc")}, enter...)
		}
		cmd := exec.Command(enter[0], append(enter[1:], argv...)...)
		cmd.Env = append(os.Environ(), "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "DEBIAN_FRONTEND=noninteractive")
		return harness.Quiet(cmd)
	}
}

// fillArchive moves what apt fetched into the tree's own archive, makes that the only
// source, and writes what names the host.
func fillArchive(tree string) error {
	repo := filepath.Join(tree, "srv/repo")
	if err := os.MkdirAll(repo, 0o755); err != nil {
		return err
	}
	debs, err := filepath.Glob(filepath.Join(tree, "var/cache/apt/archives/*.deb"))
	if err != nil {
		return err
	}
	for _, deb := range debs {
		// apt writes the colon of an epoch as %3a, which a Filename would have to undo.
		name := strings.ReplaceAll(filepath.Base(deb), "%3a", "~")
		if err := os.Rename(deb, filepath.Join(repo, name)); err != nil {
			return err
		}
	}
	index, err := archiveIndex(repo)
	if err != nil {
		return err
	}
	for path, text := range map[string]string{
		"srv/repo/Packages":              index,
		"etc/apt/sources.list":           archiveSource,
		strings.TrimPrefix(LeanApt, "/"): LeanAptText,
		strings.TrimPrefix(Unasked, "/"): unaskedText,
		"etc/hostname":                   "host1\n",
		"etc/hosts":                      "127.0.0.1\tlocalhost\n127.0.1.1\thost1\n::1\tlocalhost ip6-localhost ip6-loopback\n",
		"etc/resolv.conf":                "# this host has no network\n",
		"etc/fstab":                      "# this host's root is mounted for it\n",
		"root/.hushlogin":                "",
		"etc/machine-id":                 "6f1e6d0c5d8a4c1b9a1c0ffee0000001\n",
		"var/log/bootstrap.log":          "",
	} {
		path = filepath.Join(tree, path)
		if err := os.RemoveAll(path); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// forgetOldTrees removes trees of other recipes that nobody used for a week. What
// cannot be removed now is left for a later run.
func forgetOldTrees(cache, key string) {
	locks, _ := filepath.Glob(filepath.Join(cache, "*.lock"))
	for _, name := range locks {
		st, err := os.Stat(name)
		old := strings.TrimSuffix(name, ".lock")
		if err != nil || filepath.Base(old) == key || time.Since(st.ModTime()) < 7*24*time.Hour {
			continue
		}
		lock, err := os.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			continue
		}
		if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
			_ = os.RemoveAll(old)
			_ = os.RemoveAll(old + ".building")
		} // its lock stays: somebody may be waiting for it
		lock.Close()
	}
}

// Need skips a test in make test, and where no machine can boot.
func Need(t testing.TB) {
	t.Helper()
	steady.Slow(t, "it boots a host")
	if why := noMachines(); why != "" {
		steady.Missing(t, "no host can be booted here: %s", why)
	}
}

// noMachines says in one line why no machine can boot here; "" if one can.
var noMachines = sync.OnceValue(func() string {
	if os.Geteuid() != 0 {
		return "that takes root"
	}
	if !harness.Mountable() {
		return "there are no mount namespaces"
	}
	for _, tool := range []string{"debootstrap", "systemd-nspawn", "nsenter", "dpkg-deb", "chroot"} {
		if _, err := exec.LookPath(tool); err != nil {
			return tool + " is not installed"
		}
	}
	probe := fmt.Sprintf("golem-e2e-%d-0", os.Getpid())
	groups, err := cgroups(probe)
	if err != nil {
		return "no control group can be made: " + err.Error()
	}
	for _, dir := range groups {
		removeCgroup(dir)
	}
	if _, err := BaseTree(); err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		if os.Getenv("CI") == "true" {
			first = err.Error()
		}
		return "no Debian tree: " + first
	}
	return ""
})
