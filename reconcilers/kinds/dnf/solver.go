package dnf

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// A solver asks dnf for a whole run. It remembers each answer, so an apply that finds the packages and repositories that
// its plan predicted runs the plan's own transaction, and asks nothing again.
type solver struct {
	// declared has the resources of the run's glyphs, and newest the newer version for each that follows "latest".
	declared []string
	newest   map[string]string
	// shownKeys has the fingerprints that the plan has named.
	shownKeys map[string]bool

	answers map[string]*answer
	// dead has the unreadable repositories, for each set of repository files whose metadata is fresh.
	dead map[string][]string
	// wasLocked is true if the last question found dnf's lock held. The next one then does not wait again.
	wasLocked bool
}

// An answer is a Reply. For libdnf.Resolve, after has the resulting packages.
type answer struct {
	libdnf.Reply
	after database
}

func solverOf(w *port.World) *solver {
	return host.Remember(&w.Host.Cache, "dnf's answers", func() *solver {
		return &solver{shownKeys: map[string]bool{}, answers: map[string]*answer{}, dead: map[string][]string{}}
	})
}

// forget makes the next question read the repositories again.
func (s *solver) forget() {
	clear(s.answers)
	clear(s.dead)
}

// ask answers a request as if the packages in base were installed, and the files planned so far were written.
func (s *solver) ask(ctx context.Context, w *port.World, base database, r libdnf.Request) (*answer, error) {
	v, err := look(ctx, w)
	if err != nil {
		return nil, err
	}
	files, err := readRepositoryFiles(w)
	if err != nil {
		return nil, err
	}
	question := port.HashText(string(host.Encode([]any{r, r.Kept, base.without(database{}).nevras(), files.sum})))
	if known := s.answers[question]; known != nil {
		return known, nil
	}
	dead, isFresh := s.dead[files.sum]
	r.Repositories = &libdnf.Repositories{Refresh: !isFresh, Skip: dead, Planned: files.planned}
	r.Add, r.Erase = base.without(v.installed), v.installed.without(base)
	r.Dropped = slices.DeleteFunc(slices.Sorted(maps.Keys(v.installed.keys)), func(id string) bool { return base.keys[id] })
	r.SkipsWait = s.wasLocked
	a := &answer{}
	a.Reply, err = libdnf.Call(ctx, w, r, "asking dnf")
	failure, ok := errors.AsType[*libdnf.Failure](err)
	s.wasLocked = ok && failure.Kind == libdnf.Locked
	isMissingInPlan := ok && failure.IsMissing() && !w.Applying
	if err == nil || isMissingInPlan {
		s.dead[files.sum] = a.Dead
	} else {
		delete(s.dead, files.sum) // so that a retry reads every repository
	}
	if err != nil {
		return nil, err
	}
	a.after = v.installed.clone()
	for _, p := range a.Erase {
		a.after.set(p.Name, a.after.packages[p.Name].without(versions{p}))
	}
	for _, p := range a.Add {
		a.after.set(p.Name, a.after.packages[p.Name].with(p.Package))
	}
	s.answers[question] = a
	return a, nil
}

// repositoryFiles are the host's files in libdnf.RepositoryDir, after the changes planned so far.
type repositoryFiles struct {
	sum string
	// planned is for libdnf.Repositories. It is nil if the host has these files already.
	planned map[string]string
}

func readRepositoryFiles(w *port.World) (files repositoryFiles, err error) {
	names, err := w.Host.ReadDir(libdnf.RepositoryDir)
	if err != nil {
		return files, err
	}
	var changing []string
	if !w.Applying {
		changing = slices.Sorted(maps.Keys(w.Overlay))
	}
	texts, isPlanned := map[string]string{}, false
	for _, file := range changing {
		if path.Dir(file) == libdnf.RepositoryDir {
			names, isPlanned = append(names, path.Base(file)), true
		}
	}
	for _, name := range names {
		if file := path.Join(libdnf.RepositoryDir, name); path.Ext(name) == ".repo" {
			if texts[file], err = plannedText(w, file); err != nil {
				return files, err
			}
		}
	}
	maps.DeleteFunc(texts, func(_, text string) bool { return text == "" })
	all := string(host.Encode(texts))
	for _, file := range changing {
		if w.Overlay[file].Type == host.File && strings.Contains(all, "file://"+file) {
			if texts[file], err = plannedText(w, file); err != nil {
				return files, err
			}
			isPlanned = true
		}
	}
	if files.sum = port.HashText(all); isPlanned {
		texts[libdnf.RepositoryDir+"/planned"] = "" // the map must not be empty, even if no repository stays
		files.planned = texts
	}
	return files, nil
}

// plannedText returns a file's content after the changes planned so far; "" if it is missing or out of the user's reach.
func plannedText(w *port.World, file string) (string, error) {
	at, err := w.Resolve(file, true)
	if err != nil {
		return "", err
	}
	n, isPlanned := w.Planned(at.Real)
	hasContent := n.Data != nil || n.Src != nil || n.Local != "" || n.Blob != ""
	switch {
	case isPlanned && !w.Applying && n.Type != host.File:
		return "", nil
	case !isPlanned || w.Applying || !hasContent:
		text, err := port.ReadFile(w.Host, at.Real)
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, port.ErrNotRegular) {
			return "", nil
		}
		return text, err
	}
	content, err := replace.Open(n, w.Blobs)
	if err != nil {
		return "", host.Wrap(err, "read the new", file)
	}
	defer content.Close()
	text, err := io.ReadAll(content)
	return string(text), host.Wrap(err, "read the new", file)
}
