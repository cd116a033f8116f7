package command

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// This file preserves generated keys, like SSH host keys, when golem rolls back the removal of a command. If dpkg has run
// since the removal, golem cannot just copy the packages' files back. It reruns the command in the sandbox, which
// generates new keys. golem replaces them with the old keys there, so that no service ever starts with the new keys.

// planOldKeys loads the keys and configuration that were deleted with a command, if this run rolls back that removal.
func planOldKeys(w *port.World, v view, to *target) error {
	i := slices.IndexFunc(w.TakenBack, func(s *state.Step) bool {
		isRemoval := s.Status == state.Done && s.After == nil
		return s.Sort == Sort && s.Resource == v.Resource && isRemoval
	})
	if i < 0 || to.To.way == restoring || !captures(v.Glyph) {
		return nil
	}
	var before State
	if err := json.Unmarshal(w.TakenBack[i].Inverse, &before); err != nil {
		return fmt.Errorf("read what went with %s: %w", v.Glyph.Key, err)
	}
	if before.Held == nil {
		return nil
	}
	if err := before.Held.Paths.Open(w.Blobs); err != nil {
		return err
	}
	removed, files := changeset.Index(before.Held.paths()), map[string]host.Node{}
	var lost []string
	for _, name := range before.Held.Generated {
		at := string(name)
		now, err := w.Look(at)
		if err != nil {
			return err
		}
		if content, ok := contentOf(w, removed[at].Before); ok && now.Type == host.Absent && !isLive(v.Glyph) {
			files[at] = content
		} else {
			lost = append(lost, at)
		}
	}
	to.To.oldKeys = files
	if len(files) > 0 {
		to.Reason += "; where it generates them again, restores " + port.SomeNames(slices.Collect(maps.Keys(files)))
	}
	if len(lost) > 0 {
		to.Irreversible = append(slices.Clip(to.Irreversible), "golem does not restore "+port.SomeNames(lost)+"; see golem backups list")
	}
	return nil
}

// contentOf reads a file from the journal. It reports false if the file is large, or its backup was deleted.
func contentOf(w *port.World, n host.Node) (host.Node, bool) {
	src, err := replace.Open(n, w.Blobs)
	if err != nil {
		return n, false
	}
	defer src.Close()
	data, err := io.ReadAll(io.LimitReader(src, host.MaxEditSize))
	content := host.FileNode(data)
	return content, err == nil && content.Hash == n.Hash
}

// restoreOldKeys replaces the content of newly generated files, like SSH host keys, with the given old content. The files
// keep their new owners, because the user and group IDs may have changed.
func restoreOldKeys(out *capture.Outcome, files map[string]host.Node) {
	if len(files) == 0 {
		return
	}
	set := out.Paths
	for i := range set {
		p := &set[i]
		p.Staged = nil // the sandbox's directory still has the new key, so it must not be renamed onto the host
		if old, ok := files[string(p.Path)]; ok && p.Made() && p.After.Type == host.File {
			p.After, p.Take = p.After.With(old), ""
			p.After.Src = nil
		}
	}
	out.Held = out.Paths
}
