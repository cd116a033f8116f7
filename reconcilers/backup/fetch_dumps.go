package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
)

// fetch downloads the job's dumps, if the host needs them.
func (l *loader) fetch(ctx context.Context) error {
	j := l.job
	if !l.item.canLoad() {
		if j.Database != nil {
			return j.errNoPlace()
		}
		if len(j.dumps) > 0 {
			return l.state.leaveOutf("The dump of %s is in the snapshot %s, but was not restored, since the scroll has no load for it.", j.name, j.snapshot())
		}
		return nil
	}
	tables, err := l.item.countTables(ctx, l.host)
	hasOwnData := tables > 0 && !j.has(loadingFile)
	switch {
	case err != nil, j.has(loadedFile), hasOwnData && j.mode() == refillMode:
		return err
	case hasOwnData && j.mode() == mergeMode:
		return failf("%s has data already. To replace it, run: golem-restic restore %s %[1]s. To keep it: golem-restic skip %[1]s", j.name, j.snapshot())
	case !slices.Contains(j.dumps, "dump"):
		return fmt.Errorf("the snapshot %s has no dump of it", j.snapshot())
	}
	var include []string
	for _, part := range j.dumps {
		include = append(include, l.dirs.stagedDump(j.name, part))
	}
	if err := checkRoom(l.dirs.state, j.Counts[j.name].Bytes); err != nil {
		return err
	}
	l.out.beginf("Fetching the dump of %s", j.name)
	if err := l.downloader.download(ctx, j.snapshot(), j.path, l.dirs.state, include, j.Counts[j.name].Bytes); err != nil {
		return err
	}
	for _, part := range j.dumps {
		if err := os.Rename(j.pathOf("tree")+l.dirs.stagedDump(j.name, part), j.pathOf(part)); err != nil {
			return err
		}
	}
	dump, err := os.Stat(j.pathOf("dump"))
	if want, isCounted := j.Counts[j.name]; err == nil && isCounted && dump.Size() != want.Bytes {
		return fmt.Errorf("its dump has %d of %d bytes", dump.Size(), want.Bytes)
	}
	return errors.Join(err, syncFileSystem(j.path))
}
