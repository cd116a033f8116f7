// Package aptget runs apt's programs and parses their output. Its callers decide which packages to install and remove.
//
//   - apt.go has the calls that change the host. They wait for apt's locks (lock.go), and errors.go finds the reason for
//     a failure in their output.
//   - simulate.go simulates transactions, and lists.go queries the available versions.
//   - removal.go and excerpt.go speed apt up: a removal runs without package lists, an installation with filtered ones.
//   - kept.go caches results until their input files change, so an apply does not repeat the queries of its plan.
//   - upgrade.go simulates, downloads and runs an upgrade of the whole host.
//   - migrated.go keeps the script of a package from repeating a migration.
//   - preview.go lets a plan see the packages of archives that its run will add.
package aptget

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/confine"
	"golem/reconcilers/system/dpkg"
)

// The places where apt has its configuration, sources and lists.
const (
	ConfigDir  = "/etc/apt"
	SourcesDir = ConfigDir + "/sources.list.d"
	ListsDir   = "/var/lib/apt/lists"
)

// Flags of apt-get.
const (
	ChangeHeld      = "--allow-change-held-packages"
	RemoveEssential = "--allow-remove-essential"
	NoRecommends    = "--no-install-recommends"
	NoRemove        = "--no-remove"
)

// withoutCaches keep apt from reading or replacing its binary caches, which describe the host's own lists and status.
var withoutCaches = []string{"-o", "Dir::Cache::pkgcache=", "-o", "Dir::Cache::srcpkgcache="}

const queryTimeout = time.Minute

// A Client runs apt on a host. It is stateless; results are cached in the Host.
type Client struct {
	ctx context.Context
	w   *port.World
	run func(host.Command) (host.Output, error)
}

// New returns a client. The callback executes the commands that take apt's locks, so that the caller can record their
// file changes.
func New(ctx context.Context, w *port.World, run func(host.Command) (host.Output, error)) Client {
	return Client{ctx, w, func(c host.Command) (host.Output, error) { return confine.Packages(w.Host, c, run) }}
}

// getCommand returns a command line of apt-get that asks no questions, and removes nothing on its own.
func getCommand(args ...string) []string {
	return append([]string{"apt-get", "-y", "-q", "-o", "APT::Get::AutomaticRemove=false"}, args...)
}

// Change runs a program that changes the host's packages.
func (c Client) Change(argv ...string) (host.Output, error) {
	return c.runWhenUnlocked(host.Command{Argv: argv, Env: dpkg.Unattended, Changes: true, Timeout: c.w.Timeout})
}

// Get runs a transaction of apt-get. Configuration files that somebody changed stay as they are.
func (c Client) Get(args ...string) error { return c.whyFailed(c.runWhenUnlocked(c.transaction(args))) }

func (c Client) transaction(args []string) host.Command {
	argv := getCommand("-o", "Dpkg::Options::=--force-confdef", "-o", "Dpkg::Options::=--force-confold",
		"-o", "DPkg::Lock::Timeout=0")
	return host.Command{Argv: c.bypassStaleCache(append(argv, args...)), Env: dpkg.Unattended, Changes: true, Timeout: c.w.Timeout}
}

// Mark runs apt-mark.
func (c Client) Mark(verb string, names []string) error {
	argv := c.bypassStaleCache([]string{"apt-mark", "-q"})
	if verb == "auto" || verb == "manual" { // only installed packages have these marks
		argv = append(argv, withoutLists...)
	}
	return refusal(c.Change(slices.Concat(argv, []string{verb}, names)...))
}

// Dpkg runs dpkg itself, for the repairs that apt refuses.
func (c Client) Dpkg(args ...string) error {
	return c.whyFailed(c.Change(append([]string{"dpkg"}, args...)...))
}

// Download downloads package files, named as "name=version", into a directory.
func (c Client) Download(dir string, pinned ...string) error {
	argv := append([]string{"apt-get", "-q", "download"}, pinned...)
	return c.whyFailed(c.runWhenUnlocked(host.Command{Argv: argv, Dir: dir, Changes: true, Timeout: c.w.Timeout}))
}

// query runs a read-only apt command. In a plan, apt also sees the archives that the run will add.
func (c Client) query(argv ...string) (host.Output, error) {
	command := host.Command{Argv: c.bypassStaleCache(argv), Timeout: queryTimeout}
	if config := c.previewConfig(); config != "" {
		command.Env = []string{"APT_CONFIG=" + config}
	}
	return c.w.Host.Do(c.ctx, command)
}
