package accounts

import (
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

const (
	skelDir  = "/etc/skel"
	sshDir   = ".ssh"
	keysName = "authorized_keys"
	// stampsDir, in a home, has an empty file for each persistent timer of the user. Its time is when the timer last ran.
	stampsDir = "/.local/share/systemd/timers"
)

// observeHome looks whether the user's home exists, and reads the keys in it.
func observeHome(w *port.World, s *userState) error {
	home := s.home()
	if home == "" {
		return nil
	}
	at, err := w.Resolve(home, true)
	if err != nil {
		return nil // where golem follows no link, it has nothing to do either
	}
	n, err := w.Look(at.Real)
	if err != nil || n.Type != host.Dir {
		return err
	}
	s.HomeExists = true
	keys, err := keysPath(w, *s)
	if err != nil {
		return nil //nolint:nilerr // keys are refused there when some are declared
	}
	n, err = w.Host.Observe(w.Dirs, keys, host.MaxEditSize)
	if err == nil && n.Type == host.File && n.Data != nil {
		text := string(n.Data)
		s.Keys, s.KeysTime = &text, n.Mtime
	}
	return err
}

// newHome works out the home of a new user.
func (t *turn) newHome(home string, system bool) error {
	at, err := t.w.Resolve(home, true)
	if err != nil {
		return &port.AttrError{Attr: "home", Summary: "Home cannot be there", Err: err}
	}
	n, err := t.w.Look(at.Real)
	if err != nil {
		return err
	}
	switch {
	case n.Type == host.Dir && !system && isMadeParent(t.w, at.Real):
		t.to.MadeHome = at.Real
		t.sayHome(home, homeTakenOver)
		err := observeHome(t.w, &t.to)
		t.to.KeysBefore = &keysFound{home, t.to.Keys, t.to.KeysTime}
		return err
	case n.Type == host.Dir:
		t.sayHome(home, homeFound)
		err := observeHome(t.w, &t.to)
		t.to.FoundKeys = &keysFound{home, t.to.Keys, t.to.KeysTime}
		t.to.KeysBefore = t.to.FoundKeys
		return err
	case n.Type != host.Absent:
		return attrError("home", "Home cannot be there", "%s is a %s", host.Quoted(home), n.Type)
	case system:
		t.sayHome(home, homeNotMade)
		return nil
	}
	t.to.HomeExists, t.to.MadeHome = true, at.Real
	t.sayHome(home, homeMade)
	return nil
}

// sayHome says what happens to a new user's home. An earlier turn may still change that: see
// reasonWithHome.
func (t *turn) sayHome(home, how string) {
	t.to.homeAt = len(t.said)
	t.say("home %s %s", host.Quoted(home), how)
}

// reasonWithHome returns the reason for a new user, with something else said of its home.
func (s userState) reasonWithHome(how string) string {
	said := slices.Clone(s.said)
	said[s.homeAt] = fmt.Sprintf("home %s %s", host.Quoted(s.home()), how)
	return strings.Join(said, ", ")
}

// homeMode returns the mode of a new home, as login.defs(5) sets it.
func homeMode(w *port.World) int {
	if mode, err := strconv.ParseInt(setting(w, "/etc/login.defs", "HOME_MODE", ""), 8, 32); err == nil {
		return int(mode) & 0o7777
	}
	umask, err := strconv.ParseInt(setting(w, "/etc/login.defs", "UMASK", "022"), 8, 32)
	if err != nil {
		umask = 0o22
	}
	return 0o777 &^ int(umask)
}

// tree observes a directory and everything in it, in the order of host.Walk.
func tree(w *port.World, dir string) (files []swap.PathNode, err error) {
	err = host.Walk(w.Dirs, dir, func(p string, _ host.Node) error {
		n, err := w.Host.Observe(w.Dirs, p, 0)
		if err == nil && n.Type != host.Absent {
			n.Links = 0
			files = append(files, swap.PathNode{Path: p, Node: n})
		}
		return err
	})
	return files, err
}

// isMadeParent says whether golem made a directory only because something else was to lie in
// it.
func isMadeParent(w *port.World, dir string) bool { return w.Owners(dir).Any(port.AsMadeParent) }

// homeContents says whose the things in a home are that golem made.
type homeContents struct {
	// exists says whether the home is there, and dir is the home itself.
	exists bool
	dir    swap.PathNode
	// own is what golem put there with the user. A directory comes before what it holds.
	own []swap.PathNode
	// declared is what glyphs still declare in it when the run is over, and parents are the
	// directories above that.
	declared, parents []string
	// foreign is what others put there, and the homes of other users at the same path.
	foreign []string
}

// contentsOf sorts what lies in a home that golem made. The function needed says what glyphs
// declare there.
func contentsOf(w *port.World, s userState, needed func(path string) bool) (homeContents, error) {
	files, err := tree(w, s.MadeHome)
	if err != nil || len(files) == 0 || files[0].Node.Type != host.Dir {
		return homeContents{}, err
	}
	skel, err := skeleton(w)
	if err != nil {
		return homeContents{}, err
	}
	contents := homeContents{exists: true, dir: files[0]}
	dir := path.Join(s.MadeHome, sshDir)
	keys := path.Join(dir, keysName)
	if at, err := w.Resolve(s.home(), true); err != nil || at.Real != s.MadeHome { // it has another by now
		if s, err = withHome(w, s, s.MadeHome); err != nil {
			return homeContents{}, err
		}
		s.MadeSSH = false
	} else if len(s.AddedKeys) > 0 {
		s.MadeSSH = true // older golems lost this note when they replaced all keys
	}
	added := s.Keys != nil && !slices.ContainsFunc(keyLines(*s.Keys), func(key string) bool { return !slices.Contains(s.AddedKeys, key) })
	stamps := s.MadeHome + stampsDir
	hasStamps := slices.ContainsFunc(files, func(f swap.PathNode) bool { return f.Path == stamps })
	for _, f := range files[1:] {
		forStamps := hasStamps && isForStamps(f, stamps)
		is, fromSkeleton := skel[strings.TrimPrefix(f.Path, s.MadeHome)]
		fromSkeleton = fromSkeleton && !slices.Contains(s.FoundSkeleton, f.Path)
		n := f.Node
		if over, foreseen := w.Planned(f.Path); foreseen {
			n = over
		}
		isMadeSSH := f.Path == dir && s.MadeSSH
		cameWithUser := fromSkeleton || forStamps || isMadeSSH
		switch {
		case n.Type == host.Absent, goesWithParent(w, f.Path):
		case needed(f.Path) && (n.Type != host.Dir || w.Owners(f.Path).Any(port.ByGlyph|port.ByArchive)):
			contents.declared = append(contents.declared, host.Quoted(f.Path))
		case needed(f.Path) && (cameWithUser || isMadeParent(w, f.Path)):
			contents.parents = append(contents.parents, f.Path)
		case strings.HasPrefix(path.Base(f.Path), swap.TempPrefix), forStamps,
			fromSkeleton && is.SameContent(n), f.Path == keys && added, isMadeSSH && n.Type == host.Dir:
			contents.own = append(contents.own, f)
		default:
			contents.foreign = append(contents.foreign, host.Quoted(f.Path))
		}
	}
	sharers, err := sharersOf(w, s)
	for _, user := range sharers {
		contents.foreign = append(contents.foreign, "the home of "+host.Quoted(user))
	}
	return contents, err
}

// isForStamps reports whether a file is the stamp of a timer, or a directory on the way to those.
func isForStamps(f swap.PathNode, stamps string) bool {
	if f.Node.Type == host.Dir {
		return f.Path == stamps || host.Beneath(stamps, f.Path)
	}
	return f.Node.Type == host.File && f.Node.Size == 0 && strings.HasPrefix(f.Path, stamps+"/stamp-")
}

// skeleton returns what a new home begins with, by the path below the home.
func skeleton(w *port.World) (map[string]host.Node, error) {
	files, err := tree(w, skelDir)
	if err != nil {
		return nil, err
	}
	skel := map[string]host.Node{}
	for _, f := range files {
		isCopied := f.Node.Type == host.Dir || f.Node.Type == host.File || f.Node.Type == host.Link
		if f.Path != skelDir && isCopied {
			skel[strings.TrimPrefix(f.Path, skelDir)] = f.Node
		}
	}
	return skel, nil
}

// SkeletonFiles lists the files that a user got with the home that golem made, by the user's
// record.
func SkeletonFiles(w *port.World, rec *state.Record) []string {
	var left userState
	if json.Unmarshal(rec.After, &left) != nil || left.MadeHome == "" {
		return nil
	}
	skel, err := skeleton(w)
	if err != nil {
		return nil // what makes the home says so
	}
	var files []string
	for rel, n := range skel {
		if p := left.MadeHome + rel; n.Type != host.Dir && !slices.Contains(left.FoundSkeleton, p) {
			files = append(files, p)
		}
	}
	return files
}

// homeFiles lists what a new home is made of: the directory and the contents of the skeleton.
// Of a home that existed as a parent directory, it lists only what is missing.
func homeFiles(w *port.World, s userState) ([]swap.PathNode, error) {
	files := slices.Clone(s.Parents)
	uid, gid := s.uid(), s.gid()
	if len(s.Handovers) == 0 {
		files = append(files, swap.PathNode{Path: s.MadeHome, Node: dirNode(homeMode(w), uid, gid)})
	}
	skel, err := tree(w, skelDir)
	if err != nil {
		return nil, err
	}
	for _, f := range skel {
		if f.Path == skelDir || f.Node.Type == host.Special || f.Node.Type == host.Absent {
			continue
		}
		n := f.Node
		p := s.MadeHome + strings.TrimPrefix(f.Path, skelDir)
		if slices.Contains(s.FoundSkeleton, p) {
			continue
		}
		n.UID, n.GID, n.Xattrs, n.Links = uid, gid, nil, 0
		if n.Type == host.File {
			n.Local = path.Join(w.Host.Root, f.Path)
		}
		files = append(files, swap.PathNode{Path: p, Node: n})
	}
	return files, nil
}

// setting reads a value from a file of lines like "NAME VALUE" or "NAME=VALUE".
func setting(w *port.World, file, name, otherwise string) string {
	f, err := w.Host.OpenAt(file)
	if err != nil {
		return otherwise
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 1<<20))
	if err != nil {
		return otherwise
	}
	for line := range strings.Lines(string(text)) {
		word, value, _ := strings.Cut(strings.NewReplacer("=", " ", "\t", " ").Replace(strings.TrimSpace(line)), " ")
		if value = strings.Trim(strings.TrimSpace(value), `"`); word == name && value != "" {
			otherwise = value
		}
	}
	return otherwise
}

func isDir(w *port.World, p string) bool {
	n, err := w.Look(p)
	return err == nil && n.Type == host.Dir
}

// A userReconciler keeps users, and with each user the home that golem made for it.
type userReconciler struct{ single.Reconciler[userState] }

// Keeps returns the home that a user's glyph stands for, though it may not name it: the one
// that golem made or will make.
func (userReconciler) Keeps(w *port.World, resource string, g *scrolls.Glyph) []string {
	if rec := w.Record(UserSort, resource); rec != nil {
		var left userState
		if json.Unmarshal(rec.After, &left) == nil && left.MadeHome != "" {
			return []string{left.MadeHome}
		}
		return nil
	}
	if _, there := w.Host.Names().Users[resource]; there || g.Attrs["system"] == true {
		return nil
	}
	home := "/home/" + resource
	if text, ok := g.Attrs["home"].(string); ok {
		home = text
	}
	if at, err := w.Resolve(home, true); err == nil {
		return []string{at.Real}
	}
	return nil
}

// HasMadeHome says whether a user exists with a home that golem made, at this point of the run.
func HasMadeHome(w *port.World, name string) (bool, error) {
	if s, ok := UserReconciler.Foreseen(w, name); ok {
		return s.There && s.MadeHome != "", nil
	}
	rec := w.Record(UserSort, name)
	if rec == nil { // golem let go of the user, and left its home
		_, there := w.Host.Names().Users[name]
		return there, nil
	}
	var left userState
	err := json.Unmarshal(rec.After, &left)
	return left.MadeHome != "", err
}

// MadeHomeBefore returns the home that golem had made for the user that a turn is about; "" for
// none, and for turns about anything else.
func MadeHomeBefore(t *port.Turn) string {
	if work, ok := t.Work.(*single.Work[userState]); ok {
		return work.Change.From.MadeHome
	}
	return ""
}

// SkeletonFiles implements port.HomeMaker.
func (userReconciler) SkeletonFiles(w *port.World, user *state.Record) []string {
	return SkeletonFiles(w, user)
}

// HasMadeHome implements port.HomeMaker.
func (userReconciler) HasMadeHome(w *port.World, user string) (bool, error) {
	return HasMadeHome(w, user)
}

// MadeHomeBefore implements port.HomeMaker.
func (userReconciler) MadeHomeBefore(t *port.Turn) string { return MadeHomeBefore(t) }

// goesWithParent reports whether the run removes a directory above a path by this point.
func goesWithParent(w *port.World, p string) bool {
	return slices.ContainsFunc(host.Ancestors(p), func(dir string) bool {
		n, foreseen := w.Planned(dir)
		return foreseen && n.Type == host.Absent
	})
}
