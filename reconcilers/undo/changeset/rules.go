package changeset

import "golem/reconcilers/host"

// A Mode is the reason for undoing a program's file changes. It decides whether user data, like a database, is kept.
type Mode int

const (
	// Remove is for a program that is removed or replaced by a new version. Its data directories are kept whole.
	Remove Mode = iota
	// Downgrade is for returning to a program's earlier version. User data is kept. Where it shares a directory with the
	// program's files outside /var, as in /opt/app, the unedited program files are still reverted.
	Downgrade
	// Evict is for a command's run that is rolled back. It moves data to the backups, and leaves the host as it was before.
	Evict
	// Plain reverts only the recorded paths, and does not look for user data.
	Plain
)

// Rules holds the caller's options and constraints for an undo.
type Rules struct {
	Mode Mode
	// Dirs lists directories of the program that the recorded changes lack, like those that only its packages ship.
	Dirs []string
	// SharedParents has the directories that only hold the directories of several programs. They are not searched for data.
	SharedParents map[string]bool
	// Data lists the paths in which an earlier scan found user data. They are treated as user data again, unless they are
	// now empty.
	Data []string
	// Since is when the program first ran, in nanoseconds, or 0 if unknown. Older files are not the program's data.
	Since int64
	// Explains reports whether a file comes from a package manager, and so is not data. It may be nil.
	Explains func(at string) bool
	// Leaves reports whether the undo must leave a changed path as it is. It may be nil.
	Leaves func(p *Path) bool
	// Accounts, if set, makes the undo keep each user or group that is still used in any way. If it is nil, as after a
	// failed run, an account is kept only if it owns files or dpkg-statoverride lists it.
	Accounts *AccountRules
	// Packages lists the packages that are removed and those that stay.
	Packages Packages
	// Regenerated lists shared files that the program's removal scripts have rewritten. The undo skips them.
	Regenerated map[string]bool
	// Whole has, by path, the full recorded change of each file that a package's removal script has already partly
	// reverted. The undo needs it to remove that change from the copies saved for later programs, too.
	Whole map[string]*Path
	// KeepsNewer keeps a file that others changed after the program, and that cannot be merged. By default, the undo
	// backs the file up and restores the original.
	KeepsNewer bool
	// BacksUpKeys makes the undo back up each private key that it deletes or overwrites, unless a package ships that key.
	BacksUpKeys bool
	// WritesAnew gives each file whose content the undo restores the current time, and not its saved one.
	WritesAnew bool
	// Others lists the file changes of the other commands and packages that stay installed.
	Others []Other
	// IsGivenUp, if set, reports whether the change of a path ended the program's hold on it, as its removal does. Undoing
	// that change brings the program's part back, on top of the changes of all Others.
	IsGivenUp func(at string) bool
	// KeepTree backs up a whole data directory as one entry, in Evict mode. If it is nil, each file gets its own entry.
	KeepTree func(dir, reason string) error
	// IsLogged is true if the caller has already saved every file that the undo changes, so no safety copies are needed.
	IsLogged bool
	// Around returns the owner and mode for a missing parent directory that Undo must create to restore a file. It
	// defaults to World.Around.
	Around func(dir string, above host.Node) host.Node
}

// Leave adds a filter to r.Leaves: the undo also skips each path for which the given function returns true.
func (r *Rules) Leave(leaves func(p *Path) bool) {
	earlier := r.Leaves
	r.Leaves = func(p *Path) bool { return (earlier != nil && earlier(p)) || leaves(p) }
}

// skips reports whether Leaves excludes p, which may be nil, from the undo.
func (r *Rules) skips(p *Path) bool { return p != nil && r.Leaves != nil && r.Leaves(p) }
