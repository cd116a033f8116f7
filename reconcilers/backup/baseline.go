package backup

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// A baseline describes an item's last good copy. The next copy is compared with it.
type baseline struct {
	Counts series.Counts `json:"counts"`
	// Keys are the keys by which a scroll may declare the item's database.
	Keys []scrolls.Key `json:"keys,omitempty"`
	// Listed are the paths that a command printed, like a project's volumes. No scroll says when one of them may go.
	Listed []string `json:"listed,omitempty"`
	// Volumes are the anonymous volumes among the Counts.
	Volumes []compose.AnonymousVolume `json:"anonymous_volumes,omitempty"`
	// Uncopied are the SQLite files that a person lets the backup save as they are.
	Uncopied []string `json:"uncopied,omitempty"`
	// Sound are the SQLite files that SQLite has copied. ListsSound is false in the baselines of golem 1.3, which lack that list.
	Sound      []string `json:"sound,omitempty"`
	ListsSound bool     `json:"lists_sound,omitempty"`
}

// redirectedTo gives each present anonymous volume the count of the one that it has replaced.
func (b baseline) redirectedTo(present []compose.AnonymousVolume) baseline {
	b.Counts, b.Volumes = maps.Clone(b.Counts), slices.Clone(b.Volumes)
	for i, was := range b.Volumes {
		count, isCounted := b.Counts[was.Dir]
		at := slices.IndexFunc(present, func(v compose.AnonymousVolume) bool {
			v.Dir = was.Dir
			return v == was
		})
		if isCounted && at >= 0 {
			delete(b.Counts, was.Dir)
			b.Volumes[i], b.Counts[present[at].Dir] = present[at], count
		}
	}
	return b
}

// baselines maps the names of items to their baselines.
type baselines map[string]baseline

func (s *hostState) readBaselines() (baselines, error) {
	all := baselines{}
	if !s.has(baselineFile) {
		return all, nil
	}
	if err := json.Unmarshal([]byte(s.files[baselineFile]), &all); err != nil {
		return nil, failf("%s is damaged: %s. Make sure that all disks are mounted, and delete it.", s.pathOf(baselineFile), causeOf(err))
	}
	return all, nil
}

// nonempty returns the lines of nonemptyFile.
func (all baselines) nonempty() (nonempty []string) {
	for _, one := range all {
		for name, count := range one.Counts {
			if !count.IsEmpty() {
				nonempty = append(nonempty, name)
			}
		}
	}
	slices.Sort(nonempty)
	return nonempty
}

// compareWithBaselines gives a fault to each item that has lost data. The counts of the good items become their baselines.
// That happens before restic runs, so that no snapshot has data of which the baselines know nothing.
func (s *hostState) compareWithBaselines(ctx context.Context, d *draft, acceptsEmpty bool) error {
	if ctx.Err() != nil {
		return ctx.Err() // the counts are incomplete
	}
	next := baselines{}
	for _, c := range d.copies {
		last, now := s.baselineOf(c, d.baselines).redirectedTo(c.Volumes), maps.Clone(c.Counts)
		expected := last.Listed
		if d.declared.glyphOf(last.Keys...) != nil {
			expected = append(slices.Clone(expected), c.name)
		}
		for _, name := range expected {
			now[name] = c.Counts[name]
		}
		isAccepted := s.isAccepted(c.name) || (acceptsEmpty && series.Emptied(last.Counts, now) != "")
		if !isAccepted {
			c.reportLosses(last, now, s.out)
		}
		next[c.name] = last
		if len(c.Faults) == 0 {
			next[c.name] = c.baseline()
		}
	}
	return errors.Join(s.save(baselineFile, string(host.Encode(next))), s.save(nonemptyFile, next.nonempty()...))
}

// baselineOf returns an item's baseline. Before the item has one, it uses the record of golem 1.2.
func (s *hostState) baselineOf(c *itemCopy, all baselines) baseline {
	if last, isKnown := all[c.name]; isKnown {
		return last
	}
	last := baseline{Counts: series.Counts{}, ListsSound: true}
	for _, name := range slices.Concat(c.lines["path"], slices.Collect(maps.Keys(c.Counts)), []string{c.name}) {
		if slices.Contains(s.lines(nonemptyFile), name) {
			last.Counts[name] = series.Count{Files: 1}
		}
	}
	return last
}

func (c *itemCopy) reportLosses(last baseline, now series.Counts, out *output) {
	if loss := series.Loss(c.name, last.Counts, now); loss != "" && len(c.Faults) == 0 {
		c.addFaultf("%s. If that is right, run \"golem-restic accept %s\".", loss, c.name)
	}
	for _, file := range slices.Sorted(maps.Keys(c.uncopied)) {
		wasNeverSound := slices.Contains(c.malformed, file) && last.ListsSound && !slices.Contains(last.Sound, file)
		switch {
		case slices.Contains(last.Uncopied, file):
		case wasNeverSound: // anybody who may upload a file can make such a one
			out.sayf("Note: %s begins like a SQLite database, but was never a sound one, so it is saved as it is: %s.", file, c.uncopied[file])
		default:
			c.addFaultf("SQLite cannot copy %s: %s. The file is saved as it is. Repair it, stop its program with stop, or run \"golem-restic accept %s\".",
				file, c.uncopied[file], c.name)
			return
		}
	}
}

func (c *itemCopy) baseline() baseline {
	next := baseline{Counts: maps.Clone(c.Counts), Volumes: c.Volumes, Uncopied: slices.Sorted(maps.Keys(c.uncopied)), ListsSound: true}
	for _, db := range c.sqliteFiles {
		if file := host.Quoted(db.path); c.uncopied[file] == "" {
			next.Sound = append(next.Sound, file)
		}
	}
	for _, v := range c.Volumes {
		if changeset.Within(v.Target, "/run", "/tmp", "/var/cache", "/var/run", "/var/tmp") { // to be empty is no loss there
			delete(next.Counts, v.Dir)
		}
	}
	if c.database != nil {
		next.Keys = c.database.keys()
	}
	for _, saved := range c.paths {
		isAnonymous := c.volumeAt(saved.Path) != nil // it goes with its service; the search then finds its files
		if !slices.Contains(c.lines["path"], saved.Path) && !isAnonymous {
			next.Listed = append(next.Listed, saved.Path)
		}
	}
	return next
}

// recordBaseline counts the restored data, so that the next backup notices its loss. This host may have other mounts than the
// snapshot's host, and golem 1.2 did not count.
func (s *hostState) recordBaseline(ctx context.Context, scanner *scanner, it *item, dumpBytes int64) error {
	all, err := s.readBaselines()
	if err != nil {
		return err
	}
	c := &itemCopy{item: it, manifest: manifest{Counts: series.Counts{}}}
	scanner.scanItems(ctx, []*itemCopy{c})
	tables, err := it.countTables(ctx, s.host)
	if err := errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	c.Counts[c.name] = series.Count{Tables: tables, Bytes: dumpBytes}
	restored := c.baseline()
	last := s.baselineOf(c, all) // only a backup tries the SQLite files
	restored.Uncopied, restored.Sound, restored.ListsSound = last.Uncopied, last.Sound, last.ListsSound
	all[c.name] = restored
	stillAccepted := slices.DeleteFunc(s.lines(acceptedFile), func(name string) bool { return name == c.name })
	return errors.Join(
		s.save(baselineFile, string(host.Encode(all))), s.add(nonemptyFile, all.nonempty()...), s.save(acceptedFile, stillAccepted...),
	)
}

func (s *hostState) isAccepted(name string) bool {
	return slices.Contains(s.lines(acceptedFile), name)
}

// accept lets the next backup or restore of the named items succeed although files or tables are missing.
func (s *hostState) accept(names []string) error {
	all, err := s.readBaselines()
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, isKnown := all[name]; !isKnown && !s.dirs.isPending(name) {
			return failf("The last backup has no data %s. It has: %s", name, strings.Join(slices.Sorted(maps.Keys(all)), " "))
		}
	}
	if err := s.add(acceptedFile, names...); err != nil {
		return err
	}
	s.out.sayf("The next backup or restore accepts that data of %s is gone. Older copies then expire as usual.", strings.Join(names, " "))
	return nil
}
