package rpm

import (
	"context"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/filelock"
)

const (
	// LogSuffix names the write-ahead log of an SQLite database. While that log has content, it is a part of the database.
	LogSuffix = "-wal"

	lockName = ".rpm.lock"
)

// IsDatabase reports whether a real path is the main file of the host's database, or its log.
func IsDatabase(h *host.Host, at string) bool {
	at = strings.TrimSuffix(at, LogSuffix)
	return slices.Contains(mainFiles, path.Base(at)) && at == Database(h)
}

// IsScratch reports whether a change of a path is one that any query of rpm or dnf may make.
func IsScratch(at string, before, after host.Node) bool {
	dir, name := host.Split(at)
	if !slices.Contains(Dirs, dir) && dir != path.Dir(HistoryFile) {
		return false
	}
	isEmptyLog := strings.HasSuffix(name, LogSuffix) && before.Size == 0 && after.Size == 0
	isSharedMemory := strings.HasSuffix(name, "-shm") || strings.HasPrefix(name, "__db.")
	return isEmptyLog || isSharedMemory || path.Ext(name) == path.Ext(lockName)
}

// Lock takes the lock that rpm and dnf hold during a transaction. unlock may be called twice.
func Lock(ctx context.Context, h *host.Host) (unlock func(), err error) {
	return filelock.Files{Dir: path.Dir(Database(h)), Names: []string{lockName}, Mode: 0o644, Holders: "dnf or rpm"}.Lock(ctx, h)
}
