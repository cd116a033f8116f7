package scripts

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/uses"
	"golem/reconcilers/undo/watch"
)

// A daemon that runs as root may create its state directory itself, as dockerd does with /var/lib/docker. No file list, script
// log or account then connects the directory to its package. This file finds such data by name (docs/design/packages.md).

// stateRoots are the directories in which services create their state directories.
var stateRoots = []string{"/var/lib", "/var/spool"}

// A serviceDir is a state directory with data that no package ships, and that no recorded script created.
type serviceDir struct {
	changeset.Data
	// isOwn is set if the directory is named after the package or one of its services. Any other may belong to another
	// program, and is never moved to the backups.
	isOwn bool
	// isInPostrm is set if the package's postrm mentions the directory, so that a purge may delete it.
	isInPostrm bool
	// hasOld and hasNew report files with content from before and after the package's installation.
	hasOld, hasNew bool
}

// serviceDirs returns the directories like /var/lib/docker in which a package's services have stored data. The last
// argument is the package's installation time.
func (s *survey) serviceDirs(resource string, since int64) (found []serviceDir, err error) {
	p := s.db.Packages[resource]
	if p == nil {
		return nil, nil
	}
	postrm, err := p.Info().Script(s.w.Host, "postrm")
	if err != nil {
		return nil, err
	}
	commands, _ := handwritten(postrm)
	mentioned, named := scriptPaths(commands), dirsNamedAfter(s.shipped.units[resource])
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(mentioned, named)))) {
		if !slices.Contains(stateRoots, path.Dir(dir)) || s.hasKnownOwner(dir) {
			continue
		}
		d := serviceDir{
			Data:       changeset.Data{Path: dir},
			isOwn:      slices.Contains(named, dir) || path.Base(dir) == p.Name,
			isInPostrm: slices.Contains(mentioned, dir),
		}
		if err := s.scanServiceDir(&d, since); err != nil {
			return nil, host.Wrap(err, "look for data in", dir)
		}
		isOpaque := d.LeadsTo != "" || d.Unseen != ""
		hasOldAtRisk := d.hasOld && d.isInPostrm
		if d.hasNew || hasOldAtRisk || isOpaque {
			found = append(found, d)
		}
	}
	return found, nil
}

// dirsNamedAfter returns the possible state directories of the services among unitFiles.
func dirsNamedAfter(unitFiles []string) (dirs []string) {
	for _, file := range unitFiles {
		if name, isService := strings.CutSuffix(path.Base(file), ".service"); isService {
			for _, root := range stateRoots {
				dirs = append(dirs, path.Join(root, strings.TrimSuffix(name, "@")))
			}
		}
	}
	return dirs
}

// hasKnownOwner reports whether a package ships or created dir, or whether it holds the state of a system tool or of golem.
func (s *survey) hasKnownOwner(dir string) bool {
	isPackages := s.shipped.Has(dir) || s.made[dir]
	holdsJournal := slices.ContainsFunc(s.w.Host.OwnFiles, func(file string) bool { return host.Beneath(file, dir) })
	return isPackages || holdsJournal || (pathclass.ToolOwned | pathclass.ToolNotes).Has(dir)
}

// scanServiceDir sets the size of d, and the age of its content. It follows no symlink, because those in container images
// refer to another root.
func (s *survey) scanServiceDir(d *serviceDir, since int64) error {
	names, err := s.w.Host.ReadDir(path.Dir(d.Path)) // a stat could hang on a network mount
	if err != nil || !slices.Contains(names, path.Base(d.Path)) {
		return err
	}
	dirs := s.w.Host.NewDirs()
	defer dirs.Close()
	closed := uses.ClosedMounts(s.w)
	for _, mount := range slices.Sorted(maps.Keys(closed)) {
		if changeset.Within(mount, d.Path) {
			d.Unseen = closed[mount]
			return nil
		}
	}
	err = host.Walk(dirs, d.Path, func(at string, n host.Node) error {
		if at == d.Path && changeset.IsMovedDir(s.w, at, s.shipped.Has) && !s.changed[at] {
			link, err := changeset.Look(s.w.Host, dirs, at)
			d.LeadsTo = changeset.LinkTarget(at, link)
			return err
		}
		if n.Type != host.File {
			return nil
		}
		d.Size += n.Size
		if n.Size > 0 && s.mayBeServiceData(at) {
			isOld := watch.Born(s.w.Host, at) < since
			d.hasOld = d.hasOld || isOld
			d.hasNew = d.hasNew || !isOld || n.Mtime >= since
		}
		return nil
	})
	if errors.Is(err, fs.ErrPermission) { // a plan without root
		d.Unseen = "permission denied"
		return nil
	}
	return err
}

// mayBeServiceData reports whether a file is neither a log or cache, nor the work of a script or a glyph.
func (s *survey) mayBeServiceData(at string) bool {
	_, isPlanned := s.w.Planned(at)
	isManaged := isPlanned || s.w.HasPathRecord(at)
	return !isManaged && !s.changed[at] && !pathclass.IsPassing(at)
}

// findServiceData returns the directories like /var/lib/docker in which the packages' services have stored data, and
// the packages that own each. It skips anything within the already known directories.
func (s *survey) findServiceData(packages, known []string) (data []changeset.Data, owners map[string][]string, err error) {
	found, owners := map[string]changeset.Data{}, map[string][]string{}
	for _, resource := range packages {
		dirs, err := s.serviceDirs(resource, beganOf(s.histories[resource].Layers))
		if err != nil {
			return nil, nil, err
		}
		for _, d := range dirs {
			if changeset.Within(d.Path, known...) {
				continue
			}
			if !d.isOwn {
				d.Via = d.Path // marks it as data outside the package's directories
			}
			if d.isOwn || len(owners[d.Path]) == 0 {
				found[d.Path] = d.Data
			}
			owners[d.Path] = append(owners[d.Path], resource)
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(found)) {
		data = append(data, found[dir])
	}
	return data, owners, nil
}

// serviceDataAtRisk returns the state directories of a package's services that its purge may delete. The first result
// lists those whose files were all created after the given time. The second lists the rest.
func (s *survey) serviceDataAtRisk(resource string, since int64) (fresh, older []changeset.Data, err error) {
	if len(s.shipped.units[resource]) == 0 {
		return nil, nil, nil
	}
	dirs, err := s.serviceDirs(resource, since)
	for _, d := range dirs {
		switch {
		case !d.isOwn || !d.isInPostrm:
		case d.hasNew && !d.hasOld:
			fresh = append(fresh, d.Data)
		default:
			older = append(older, d.Data)
		}
	}
	return fresh, older, err
}
