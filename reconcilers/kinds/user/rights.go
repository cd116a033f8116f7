package user

import (
	"context"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// rightsDirs are the directories for crontabs and systemd's linger files. Each such file is named after a user, and lets
// that user's programs run without a login.
var rightsDirs = []string{"/var/spool/cron/crontabs", "/var/spool/cron", "/var/lib/systemd/linger"}

// jobFiles returns a user's crontab and linger file.
func jobFiles(w *port.World, v userView) ([]replace.PathNode, error) {
	var paths []string
	for _, dir := range rightsDirs {
		at, err := w.Resolve(dir, true)
		if err != nil {
			continue // golem changes nothing in an unsafe directory; a crontab there blocks the user's removal
		}
		paths = append(paths, path.Join(at.Real, v.Resource))
	}
	return unmanagedFiles(w, v, paths...)
}

// keyFiles returns the authorized_keys files that grant access to this user only. It skips files that may serve another
// user: in a shared home, older than the user, or owned by somebody else in a home that golem did not create.
func keyFiles(w *port.World, v userView) ([]replace.PathNode, error) {
	file, err := keysPath(w, v.Now)
	hasOlderKeys := v.Now.FoundKeys != nil && v.Now.FoundKeys.Keys != nil
	if err != nil || !v.Now.HomeExists || hasOlderKeys {
		return nil, nil //nolint:nilerr // golem follows no link to keys; the account's expiry disables them
	}
	if sharers, err := sharersOf(w, v.Now); err != nil || len(sharers) > 0 {
		return nil, err
	}
	files, err := unmanagedFiles(w, v, file, file+"2")
	return slices.DeleteFunc(files, func(f replace.PathNode) bool {
		return f.Node.UID != v.Now.uid() && (v.Now.MadeHome == "" || !host.Beneath(f.Path, v.Now.MadeHome))
	}), err
}

// unmanagedFiles returns the paths that are regular files at this point of the run, and that no glyph manages.
func unmanagedFiles(w *port.World, v userView, paths ...string) ([]replace.PathNode, error) {
	var files []replace.PathNode
	for _, p := range paths {
		n, err := w.Look(p)
		if err != nil {
			return nil, err
		}
		awaitsUndo := !v.LastWave && w.HasPathRecord(p)
		if n.Type != host.File || w.Needed(p) || awaitsUndo {
			continue
		}
		if n, err = w.Host.Observe(w.Dirs, p, 0); err != nil {
			return nil, err
		}
		if n.Type == host.File {
			n.Links = 0
			files = append(files, replace.PathNode{Path: p, Node: host.Stored(n)})
		}
	}
	return files, nil
}

// quotedPaths returns the paths of files as a plan shows them.
func quotedPaths(files []replace.PathNode) []string {
	var paths []string
	for _, f := range files {
		paths = append(paths, host.Quoted(f.Path))
	}
	return paths
}

// revokedText returns the plan's text about the files that a user loses, or "" if there are none.
func revokedText(files []replace.PathNode) string {
	if len(files) == 0 {
		return ""
	}
	return "; golem backups will keep " + phrases.AndList(quotedPaths(files)) + ", which golem removes"
}

// storeRevoked backs up the key, crontab and linger files that a step removes.
func storeRevoked(w *port.World, store port.Store, files []replace.PathNode) error {
	for _, f := range files {
		if err := w.StoreNode(store, f.Path, host.Fingerprint(f.Node)); err != nil {
			return err
		}
	}
	return nil
}

// moveRights removes the key, crontab and linger files that a change revokes, and writes the files that it restores.
func moveRights(ctx context.Context, w *port.World, store port.Store, m userChange) error {
	remove, write := m.To.Revoked, m.To.Restored
	if m.Undo {
		remove, write = m.From.Restored, m.From.Revoked
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, m.Step), 1)
	defer b.Close()
	b.Around = w.Around
	for _, f := range remove {
		if err := replaceRight(ctx, b, f, host.Nothing()); err != nil {
			return err
		}
	}
	for _, f := range write {
		if err := replaceRight(ctx, b, f, f.Node); err != nil {
			return err
		}
	}
	return nil
}

// replaceRight writes or removes a user's authorized_keys, crontab or linger file. The argument known gives the path and
// the expected content. Any other content is backed up first.
func replaceRight(ctx context.Context, b *replace.Batch, known replace.PathNode, to host.Node) error {
	return b.Put(ctx, known.Path, replace.TempNameAfter(known.Path), func(s *replace.Replacement) {
		if s.From.Type == host.File || s.From.Type == host.Absent {
			s.To, s.Known = to, known.Node.Hash
		}
	})
}
