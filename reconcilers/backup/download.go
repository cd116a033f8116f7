package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
)

// A download is the part of a saved path that goes to one file system. restic writes it to a scratch directory there, so
// that renames can put it in place. The downloads for one file system share a directory, which keeps their hard links.
type download struct {
	target  string // on this host, without links
	scratch string
	source  string // in the snapshot
}

// fetched returns the place of a path of the snapshot in the scratch directory.
func (d download) fetched(source string) string { return d.scratch + "/tree" + source }

// markers returns the directory for golem's notes while the files move into place.
func (d download) markers() string { return d.scratch + "/markers-" + port.HashText(d.target)[:16] }

func (j *job) downloads() (all []download) {
	for _, row := range j.rows(targetsFile, "\t", 3) {
		all = append(all, download{row[0], row[1], row[2]})
	}
	return all
}

func (j *job) scratchDirs() (dirs []string) {
	for _, d := range j.downloads() {
		if !slices.Contains(dirs, d.scratch) {
			dirs = append(dirs, d.scratch)
		}
	}
	return dirs
}

// planDownloads records a download for each path, and for each mount below a path.
func (f *fetcher) planDownloads(paths []savedPath, excluded exclusions) error {
	var rows []string
	scratchOf, own := map[string]string{}, restic.Parse(f.scope.ownPatterns())
	tops, err := f.resolveAll(paths)
	if err != nil {
		return err
	}
	for i, saved := range paths {
		top := tops[i]
		if err := f.preparer.createParents(f.job, top); err != nil {
			return err
		}
		below := slices.DeleteFunc(f.scope.mounts.Paths(), func(at string) bool {
			isLeftOut := excluded.hasTree(at) || own.Match(at)
			return !host.Beneath(at, top) || isLeftOut || f.scope.mounts.IsTransient(at)
		})
		for _, target := range slices.Concat([]string{top}, below) {
			if err := f.scope.mounts.Probe(target); err != nil {
				return err
			}
			scratch := f.scope.beside(target, "."+f.job.name+scratchSuffix)
			fileSystem := fmt.Sprint(f.scope.mounts.Of(scratch), " ", deviceOf(path.Dir(scratch)))
			if scratchOf[fileSystem] == "" {
				scratchOf[fileSystem] = scratch
			}
			rows = append(rows, target+"\t"+scratchOf[fileSystem]+"\t"+saved.Real+strings.TrimPrefix(target, top))
		}
	}
	return f.job.save(targetsFile, rows...)
}

// resolveAll returns the place of each path on this host, without links.
func (f *fetcher) resolveAll(paths []savedPath) (tops []string, _ error) {
	for _, saved := range paths {
		way, err := f.links.Resolve(saved.Path, true)
		if err == nil {
			err = f.checkSamePlace(saved, way)
		}
		if err != nil {
			return nil, err
		}
		tops = append(tops, way.Real)
	}
	return tops, nil
}

// deviceOf returns the device number of a directory, or 0 if there is no such directory.
func deviceOf(dir string) uint64 {
	var e files.Entry
	if unix.Lstat(dir, &e.Stat) != nil || !e.IsDir() {
		return 0
	}
	return uint64(e.Stat.Dev)
}

// fetchInto runs the downloads of one scratch directory, gives the files their owners, and counts them.
func (f *fetcher) fetchInto(ctx context.Context, scratch string, numbers map[files.ID]uint32, size int64) (got series.Count, err error) {
	if err := files.RemoveAll(f.host, scratch); err != nil {
		return got, err
	}
	dir, err := files.PrivateDir(f.host, scratch)
	if err != nil {
		return got, err
	}
	defer dir.Close()
	if err := f.dropInheritedACL(dir); err != nil {
		return got, err
	}
	var include []string
	for _, d := range f.job.downloads() {
		if d.scratch == scratch {
			include = append(include, restic.Literal(d.source))
		} else if len(include) > 0 {
			include = append(include, "!"+restic.Literal(d.source))
		}
	}
	// The owner of the parent could replace the scratch directory by a link, so restic gets the open directory.
	opened := fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), dir.Fd())
	if err := f.downloader.download(ctx, f.job.snapshot(), opened, path.Dir(scratch), include, size); err != nil {
		return got, err
	}
	owners := files.Renumbering{Numbers: numbers, HasAccount: f.accounts.hasAccount}
	err = files.Walker{Visit: func(e files.Entry) error {
		if e.Counts() {
			got.Files, got.Bytes = got.Files+1, got.Bytes+e.Size()
		}
		if f.item.hasNumericOwners() {
			return ctx.Err()
		}
		return errors.Join(ctx.Err(), owners.Apply(e))
	}}.WalkAt(int(dir.Fd()), scratch+"/tree")
	if err == nil && owners.Revoked > 0 {
		err = f.state.leaveOutf("%d ACL entries of %s lost their rights, since the snapshot does not name their accounts.", owners.Revoked, f.job.name)
	}
	return got, errors.Join(err, syncFileSystem(scratch))
}

// dropInheritedACL keeps the default ACL of the scratch directory's parent from the restored files. It fails on a file system
// without ACLs if the data has some: the group of a file would get the rights of its ACL's mask.
func (f *fetcher) dropInheritedACL(scratch *os.File) error {
	err := host.FdXattrs(scratch.Fd()).Remove(host.ACLDefault)
	switch {
	case errors.Is(err, unix.ENOTSUP) && f.job.HasACLs:
		return fmt.Errorf("its files have ACLs, which the file system of %s does not support", path.Dir(scratch.Name()))
	case errors.Is(err, unix.ENOTSUP), errors.Is(err, unix.ENODATA):
		return nil
	}
	return err
}

func checkRoom(dir string, size int64) error { return room.MarginFor(dir).Check(dir, size) }

// A downloader runs restic restore, and shows its progress.
type downloader struct {
	restic resticClient
	out    *output
}

// download restores parts of a snapshot to dir/tree, while the disk has room. Messages name that disk by the directory disk.
// restic 0.14 reports no progress, so the use of the disk stands in.
func (d *downloader) download(ctx context.Context, snapshot, dir, disk string, include []string, size int64) error {
	free := func() int64 {
		var st unix.Statfs_t
		_ = unix.Statfs(dir, &st) // after an error, the progress stays at zero
		return int64(st.Bfree) * int64(st.Bsize)
	}
	before, done := free(), make(chan error)
	go func() {
		done <- room.MarginFor(disk).Watch(ctx, disk, func(ctx context.Context) error { return d.restic.Restore(ctx, snapshot, dir+"/tree", include) })
	}()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(time.Second):
			d.out.advance(max(0, before-free()), size)
		}
	}
}
