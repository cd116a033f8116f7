package archive

import (
	"time"

	"golem/reconcilers/host"
)

// PHP's opcache, nginx's ETags and make know a file's version only by its time, and a reproducible archive gives the same time
// to all versions. So new content never gets a time that the path may have had with other content.

// presentTime is the Mtime of a node that keeps the time at which it is written.
const presentTime = 0

// fileTimes holds the earlier modification times in a destination directory.
type fileTimes struct {
	applied    map[int64]bool // the seconds of the files in the applied archives
	isRollback bool
}

func (t *turn) readTimes() {
	t.times = fileTimes{applied: map[int64]bool{}, isRollback: t.w.RollsBack}
	for _, held := range t.held {
		for _, e := range held.Entries {
			if e.Type == host.File {
				t.times.applied[secondOf(e.Mtime)] = true
			}
		}
	}
}

// timeFor returns the modification time for a file that gets its entry's content.
func (f fileTimes) timeFor(p *plannedPath) int64 {
	mtime, isRestored := f.restoredTime(p)
	hasOldFile := p.now.Type == host.File
	isNoNewer := hasOldFile && secondOf(mtime) <= secondOf(p.now.Mtime)
	mayBeKnown := isNoNewer || f.applied[secondOf(mtime)]
	if isRestored {
		mayBeKnown = hasOldFile && mtime == p.now.Mtime
	}
	if mayBeKnown {
		return presentTime
	}
	return mtime
}

// restoredTime returns the time that belongs to the entry's content, and reports whether the path has had that content before.
func (f fileTimes) restoredTime(p *plannedPath) (mtime int64, isRestored bool) {
	if p.found.Type == host.File && p.found.Hash == p.want.Hash {
		return p.found.Mtime, true
	}
	isRepair := p.old != nil && p.old.Hash == p.want.Hash
	return p.want.Mtime, isRepair || f.isRollback
}

func secondOf(mtime int64) int64 { return mtime / int64(time.Second) }
