package dnf

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// A solver asks dnf for a whole run. It remembers each answer, so an apply that finds the packages, repositories and settings
// that its plan predicted runs the plan's own transaction, and asks nothing again.
type solver struct {
	// declared has the resources of the run's glyphs, and newest the newer version for each that follows "latest".
	declared []string
	newest   map[string]string
	// following has the installed package of each resource that follows "latest".
	following map[string]string
	// caughtUp is the last change after which the solver has dropped its answers.
	caughtUp *port.Turn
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

// downloadFailure returns Unfetched as an error.
func (a *answer) downloadFailure() error {
	return &libdnf.Failure{Kind: libdnf.NoDownload, Message: a.Unfetched}
}

// catchUp makes the next question read the repositories again, once the changes that a turn has waited for are applied.
func (s *solver) catchUp(d *port.Deferral) {
	if last := d.After[len(d.After)-1]; last != s.caughtUp {
		s.caughtUp = last
		clear(s.answers)
		clear(s.dead)
	}
}

// askNewest asks about all installed packages that follow the newest version.
func (s *solver) askNewest(ctx context.Context, w *port.World, installed database) (*answer, error) {
	request := libdnf.Request{Verb: libdnf.Newest}
	for _, name := range slices.Sorted(maps.Values(s.following)) {
		request.Wants = append(request.Wants, libdnf.Want{Name: name})
	}
	return s.ask(ctx, w, installed, request)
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
	question := port.HashText(string(host.Encode([]any{r, r.Kept, base.without(database{}).nevras(), files.sum, settingsMark(w)})))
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
	if err == nil && a.Unfetched != "" && w.Applying {
		err = a.downloadFailure()
	}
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
	if a.Unfetched == "" { // otherwise the apply must read the packages
		s.answers[question] = a
	}
	return a, nil
}

// settingsMark returns a text that differs after each change of dnf's settings, and that is no package's name.
func settingsMark(w *port.World) string {
	return "settings:" + port.HashText(strings.Join(stampSettings(w, libdnf.SettingsDir), "\n"))
}

// stampSettings returns the size and the time of each file below a directory. It skips what dnf could not read either.
func stampSettings(w *port.World, dir string) (stamps []string) {
	at, err := w.Resolve(dir, true)
	if err != nil {
		return nil
	}
	names, _ := w.Host.ReadDir(at.Real)
	for _, name := range slices.Sorted(slices.Values(names)) {
		file := path.Join(at.Real, name)
		if n, err := w.Lstat(file); err == nil && n.Type == host.Dir {
			stamps = append(stamps, stampSettings(w, file)...)
		} else {
			stamps = append(stamps, fmt.Sprint(file, " ", n.Size, n.Mtime))
		}
	}
	return stamps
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
	isNamed := localFilesIn(texts)
	for _, file := range changing {
		if w.Overlay[file].Type == host.File && isNamed(file) {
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

var (
	localURL = pattern.Of(`file:/*(/[^\s,]*)`)
	variable = pattern.Of(`\$(\w+|\{[^}]*\})`)
)

// localFilesIn returns the test for the paths that repository files name in a URL. A variable like $releasever stands for any text.
func localFilesIn(texts map[string]string) func(file string) bool {
	var globs []string
	for _, text := range texts {
		for _, url := range localURL().FindAllStringSubmatch(text, -1) {
			globs = append(globs, variable().ReplaceAllString(url[1], "*"))
		}
	}
	return func(file string) bool {
		return slices.ContainsFunc(globs, func(glob string) bool { matches, _ := path.Match(glob, file); return matches })
	}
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
