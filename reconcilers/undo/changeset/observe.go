package changeset

import (
	"maps"
	"sync"

	"golang.org/x/sys/unix"

	"golem/internal/parallel"
	"golem/reconcilers/host"
)

// observe returns the state that a path will have once the changes planned so far are applied.
func (pl *planner) observe(at string) (host.Node, error) { return pl.observeIn(pl.dirs, at) }

func (pl *planner) observeIn(dirs *host.Dirs, at string) (host.Node, error) {
	if n, ok := pl.w.Planned(at); ok {
		return n, nil
	}
	if n, ok := forecastOf(pl.w).nodes[at]; ok {
		return n, nil
	}
	return lookOnce(pl.h, dirs, at)
}

// look reads the current state of all paths in the set.
func (pl *planner) look() error {
	nodes := make([]host.Node, len(pl.set))
	err := parallel.Chunks(len(pl.set), func(from, to int) (err error) {
		dirs := pl.h.NewDirs()
		defer dirs.Close()
		for i := from; i < to && err == nil; i++ {
			nodes[i], err = pl.observeIn(dirs, string(pl.set[i].Path))
		}
		return err
	})
	for i, n := range nodes {
		pl.now[string(pl.set[i].Path)] = n
	}
	return err
}

// lookOnce is Look for files that a run judges several times, like those of a database. It hashes a file again only if
// its inode, size or times have changed.
func lookOnce(h *host.Host, dirs *host.Dirs, at string) (host.Node, error) {
	st, err := lstat(dirs, at)
	if err != nil || st == nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return Look(h, dirs, at)
	}
	version := fileVersion{at, host.StatOf(st)}
	known := host.Remember(&h.Cache, "files of change sets", func() *sync.Map { return &sync.Map{} })
	if was, isKnown := known.Load(version); isKnown {
		h.Trace.Saw(at, st, nil)
		return withOwnXattrs(was.(host.Node)), nil
	}
	n, err := Look(h, dirs, at)
	if err == nil && n.Changed == version.stat.Ctime { // Changed is 0 if the next change could get the same timestamp
		known.Store(version, withOwnXattrs(n))
	}
	return n, err
}

// A fileVersion identifies the content of a file until the file changes.
type fileVersion struct {
	path string
	stat host.Stat
}

func withOwnXattrs(n host.Node) host.Node {
	n.Xattrs = maps.Clone(n.Xattrs)
	return n
}
