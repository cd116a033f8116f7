package compose

import (
	"maps"
	"path"
	"slices"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// golem writes an undeclared file that compose loads in two cases. A rollback brings back the version of the earlier release,
// and a rebuilt host gets the version of the snapshot. Both happen before golem asks compose, and neither makes the file managed.

// copyUndeclared returns the content of the undeclared compose and env files, and an absent node for each missing one. It
// leaves out secrets and links, which other programs renew, and the files that other glyphs bring back themselves.
func (in *inputs) copyUndeclared(call invocation, files loadedFiles, isProjects func(string) bool) (map[string]host.Node, error) {
	copies := map[string]host.Node{}
	for _, p := range slices.Concat(files.compose, files.env, in.realPaths(call.withOverrides().ComposeFiles)) {
		if isProjects(p) || in.belongsToOtherGlyph(p) {
			continue
		}
		n, err := in.futureNode(p)
		if err != nil {
			return nil, err
		}
		switch {
		case n.Type == host.Absent:
			copies[p] = host.Nothing()
		case n.Type == host.File && n.Size <= maxTextSize:
			text, err := in.readNode(p, n)
			if err != nil {
				return nil, err
			}
			copies[p] = host.Stored(host.WithContent(n, append([]byte{}, text...)))
		}
	}
	return copies, nil
}

// belongsToOtherGlyph reports whether a glyph edits a path, or has it in a checkout or an archive.
func (in *inputs) belongsToOtherGlyph(p string) bool {
	trees := slices.Concat(in.world.RecordsOf(port.ArchiveSort), in.world.RecordsOf("git"))
	isInTree := slices.ContainsFunc(trees, func(r *state.Record) bool { return host.Beneath(p, r.Resource) })
	return isInTree || in.isInReleasedTree(p) || len(in.world.Claims(p)) > 0
}

// copiesBefore returns the earlier version of each undeclared file whose edit was applied by one of some steps. A step
// that failed counts, too, because its undo has left the edit in the file.
func copiesBefore(steps []*state.Step) (map[string]host.Node, error) {
	earlier := map[string]host.Node{}
	for _, s := range slices.Backward(steps) { // so that the oldest step wins
		if len(s.Inverse) == 0 {
			continue
		}
		c, err := changeOf(s)
		if err != nil {
			return nil, err
		}
		for p, before := range c.From.Copies {
			if after, isLoaded := c.To.Copies[p]; isLoaded && (before.Type != after.Type || before.Hash != after.Hash) {
				earlier[p] = before.Whole()
			}
		}
	}
	return earlier, nil
}

// rollBackUndeclared plans to bring back the undeclared files of the release that a rollback returns to. Each present version
// becomes a backup.
func (t *turn) rollBackUndeclared(declared map[string]host.Node) error {
	earlier, err := copiesBefore(t.w.StepsSince(Sort, t.name))
	if err != nil {
		return err
	}
	for _, p := range slices.Sorted(maps.Keys(earlier)) {
		now, err := t.look(p)
		if err != nil {
			return err
		}
		isAsEarlier := now.Type == earlier[p].Type && now.Hash == earlier[p].Hash
		isPlain := now.Type == host.File || now.Type == host.Absent
		isDeclared := declared[p].Type != "" || t.inputs.belongsToOtherGlyph(p)
		if isAsEarlier || !isPlain || isDeclared {
			continue
		}
		if now.Type == host.File {
			t.Displaces = append(t.Displaces, port.KeptNote(p, now, "the project's file from before the rollback"))
		}
		t.filePlanner.planUndeclared(p, now, earlier[p])
	}
	return nil
}

// planUndeclared makes planFiles write a version of a file as the host's own. planFiles does that for the original of each
// path that golem no longer wants.
func (fp *filePlanner) planUndeclared(p string, now, version host.Node) {
	fp.left.Files = slices.DeleteFunc(fp.left.Files, func(f managedFile) bool { return string(f.Path) == p })
	fp.left.Files = append(fp.left.Files, managedFile{Path: host.Bytes(p), Written: host.Stored(now), Original: host.Stored(version)})
}

// fetchUndeclared plans to write those of some files that the host lacks and the project's pending snapshot has. It reports
// whether there were any.
func (t *turn) fetchUndeclared(paths []string, declared map[string]host.Node) (hasFetched bool, _ error) {
	for _, p := range paths {
		n, err := t.futureNode(p)
		if err != nil {
			return false, err
		}
		exists := n.Type != host.Absent || t.seen[p].Type != host.Absent
		if exists || t.left.manages(p) || t.inputs.belongsToOtherGlyph(p) {
			continue
		}
		text, isSaved, err := pending.ReadFile(t.ctx, t.w, backupItemName(t.name), t.declaredPath(p))
		if err != nil {
			return false, &port.UnavailableError{Err: err}
		}
		if p == path.Join(t.dir, envName) {
			text = hostsPartOf(text, t.args.env)
			isSaved = isSaved && text != ""
		}
		if isSaved && declared[p].Type == "" {
			t.filePlanner.planUndeclared(p, n, textNode(text, privateMode)) // the restore then brings its owner and mode
			hasFetched = true
		}
	}
	return hasFetched, nil
}

// withOverrides adds the names of the main file's override files, which need not exist.
func (in invocation) withOverrides() invocation {
	if len(in.ComposeFiles) > 0 {
		in.ComposeFiles = slices.Concat(in.ComposeFiles, overrideNames(in.ComposeFiles[0]))
	}
	return in
}
