package checkpoint

import (
	"errors"
	"maps"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
)

// DisksOf returns the file systems of a checkpoint's copies. It leaves out those that are not mounted, or report no size.
func (s Store) DisksOf(c *Checkpoint) (all []Disk, _ error) {
	for i, p := range c.Parts {
		disk, err := diskAt(s.real(path.Join(p.Home, c.ID)))
		if host.NoDir(err) || (err == nil && disk.Size == 0) {
			continue
		}
		if err == nil && p.Database != "" { // Bytes is the size of the database, and not of its dump
			p.Bytes, err = s.sizeOf(copyOf(c, i))
		}
		if err != nil {
			return nil, host.Wrap(err, "measure", copyOf(c, i))
		}
		at := slices.IndexFunc(all, func(other Disk) bool { return other.Device == disk.Device })
		if at < 0 {
			at, all = len(all), append(all, disk)
		}
		all[at].Used += max(0, p.Bytes)
	}
	return all, nil
}

func diskAt(dir string) (Disk, error) {
	var node unix.Stat_t
	var fs unix.Statfs_t
	if err := unix.Stat(dir, &node); err != nil {
		return Disk{}, err
	}
	err := unix.Statfs(dir, &fs)
	return Disk{Device: host.StatNode(&node).Dev, Size: int64(fs.Blocks) * int64(fs.Bsize), Free: int64(fs.Bavail) * int64(fs.Bsize)}, err
}

// InTheWayOf returns those of some checkpoints whose deletion gives failed work the room that it lacks, in their order.
// If the error tells no size, it returns all on the full disk.
func (s Store) InTheWayOf(failure error, extras []*Checkpoint) ([]*Checkpoint, error) {
	lack, isLacking := errors.AsType[*room.Error](failure)
	if !isLacking || lack.Dir == "" {
		return nil, nil
	}
	inTheWay, _, err := s.chooseToFree(lack, extras)
	return inTheWay, err
}

// chooseToFree returns the first checkpoints on a full disk that together have the lacking room, or else all on that disk.
func (s Store) chooseToFree(lack *room.Error, extras []*Checkpoint) (chosen []*Checkpoint, freed int64, _ error) {
	full, err := diskAt(lack.Dir)
	for dir := lack.Dir; host.NoDir(err) && dir != path.Dir(dir); {
		dir = path.Dir(dir)
		full, err = diskAt(dir)
	}
	if err != nil {
		return nil, 0, host.Wrap(err, "look for room in", lack.Dir)
	}
	for _, c := range extras {
		if lack.Size > 0 && lack.Free+freed >= lack.Size+lack.Reserved() {
			break
		}
		disks, err := s.DisksOf(c)
		if err != nil {
			return nil, 0, err
		}
		if at := slices.IndexFunc(disks, func(d Disk) bool { return d.Device == full.Device }); at >= 0 {
			chosen, freed = append(chosen, c), freed+disks[at].Used
		}
	}
	return chosen, freed, nil
}

// CheckRoomWithout is CheckRoomFor for a run that may first delete some extra checkpoints. It calls extras only if room is lacking.
func (s Store) CheckRoomWithout(c *Checkpoint, extras func() ([]*Checkpoint, error)) (err error) {
	if err := s.CheckRoomFor(c); !room.IsLacking(err) {
		return err
	}
	m := &Move{}
	if m.Extras, err = extras(); err != nil {
		return err
	}
	return s.checkRoomForMove(m, demandOf(c))
}

// checkRoomForMove is checkRoom for a move, which may use the room of its Extras. It sets the move's Evicted.
func (s Store) checkRoomForMove(m *Move, needed demand) error {
	m.Evicted = nil
	for _, dir := range slices.Sorted(maps.Keys(needed)) {
		failure := s.checkRoom(demand{dir: needed[dir]})
		lack, isLacking := errors.AsType[*room.Error](failure)
		if !isLacking && failure != nil {
			return failure
		}
		if !isLacking {
			continue
		}
		chosen, freed, err := s.chooseToFree(lack, m.Extras)
		if err != nil || lack.Free+freed < lack.Size+lack.Reserved() {
			return errors.Join(failure, err)
		}
		m.Evicted = append(m.Evicted, slices.DeleteFunc(chosen, func(c *Checkpoint) bool { return slices.Contains(m.Evicted, c) })...)
	}
	return nil
}
