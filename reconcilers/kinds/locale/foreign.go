package locale

import (
	"os"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

const foreignReason = "added to the directory of a locale that goes"

// compiled matches the files that localedef writes into a locale's directory.
var compiled = pattern.Of(`^/LC_(ADDRESS|COLLATE|CTYPE|IDENTIFICATION|MEASUREMENT|MESSAGES/SYS_LC_MESSAGES|MONETARY|NAME|NUMERIC|PAPER|TELEPHONE|TIME)$`)

// foreignFiles lists the files and links that somebody added to a locale's directory.
func foreignFiles(w *port.World, locale string) ([]replace.PathNode, error) {
	var files []replace.PathNode
	for dirs := []string{pathOf(locale)}; len(dirs) > 0; dirs = dirs[1:] {
		names, err := w.Names(dirs[0])
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			path := dirs[0] + "/" + name
			if compiled().MatchString(strings.TrimPrefix(path, pathOf(locale))) {
				continue
			}
			switch n, err := w.Host.Observe(w.Dirs, path, 0); {
			case err != nil:
				return nil, err
			case n.Type == host.Dir:
				dirs = append(dirs, path)
			case replace.Keepable(n.Type):
				files = append(files, replace.PathNode{Path: path, Node: n})
			}
		}
	}
	return files, nil
}

// announceBackups adds the files that backUpForeign will save to the plan.
func announceBackups(w *port.World, t *port.Turn) error {
	files, err := foreignFiles(w, t.Resource)
	for _, f := range files {
		t.BacksUp = append(t.BacksUp, port.KeptNote(f.Path, f.Node, foreignReason))
	}
	return err
}

// backUpForeign saves the files that somebody added to a locale's directory.
func backUpForeign(w *port.World, keep replace.Keeper, locale string) error {
	files, err := foreignFiles(w, locale)
	for _, f := range files {
		var open func() (*os.File, error)
		if f.Node.Type == host.File {
			open = func() (*os.File, error) { return w.Host.OpenAt(f.Path) }
		}
		if err := keep(f.Path, f.Node, foreignReason, open); err != nil {
			return err
		}
	}
	return err
}
