package changeset

import (
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
)

// DumpReason explains why an undo keeps a dump.
const DumpReason = "it is a copy of the data from before a migration"

// isDump reports whether a package's script wrote a file as a copy of the data that the script then migrated. That may be the
// only copy that the old version can read, so no undo deletes it.
func (pl *planner) isDump(p *Path) bool {
	at, now := string(p.Path), pl.now[string(p.Path)]
	isNewFile := p.Made() && now.Type == host.File && now.Size > 0
	if !isNewFile || pl.rules.Mode == Plain {
		return false
	}
	undoesPackage := pl.rules.Mode == Downgrade || len(pl.rules.Packages.Purged) > 0
	return host.Beneath(at, pathclass.DumpsDir) || (undoesPackage && host.Beneath(at, "/var/backups"))
}
