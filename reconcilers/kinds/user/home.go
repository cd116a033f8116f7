package user

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

const (
	skelDir  = "/etc/skel"
	sshDir   = ".ssh"
	keysName = "authorized_keys"
	// stampsDir, in a home, has an empty file for each persistent systemd timer. The file's mtime is the timer's last run.
	stampsDir = "/.local/share/systemd/timers"
)

// observeHome records in s whether the user's home exists, and the content of its authorized_keys.
func observeHome(w *port.World, s *userState) error {
	home := s.home()
	if home == "" {
		return nil
	}
	at, err := w.Resolve(home, true)
	if err != nil {
		return nil // golem ignores a home behind a link that it refuses to follow
	}
	n, err := w.Look(at.Real)
	if err != nil || n.Type != host.Dir {
		return err
	}
	s.HomeExists = true
	keys, err := keysPath(w, *s)
	if err != nil {
		return nil //nolint:nilerr // authorizedKeys reports this error if the glyph declares keys
	}
	n, err = w.Host.Observe(w.Dirs, keys, host.MaxEditSize)
	if err == nil && n.Type == host.File && n.Data != nil {
		text := string(n.Data)
		s.Keys, s.KeysTime = &text, n.Mtime
	}
	return err
}

// observedPaths returns the real paths that observeHome reads for a user. Other glyphs may change them.
func observedPaths(w *port.World, s userState) []string {
	if s.home() == "" {
		return nil
	}
	at, err := w.Resolve(s.home(), true)
	if err != nil {
		return nil // observeHome ignores such a home, too
	}
	return []string{s.home(), at.Real, path.Join(at.Real, sshDir, keysName)}
}

// newHome plans the home of a new user. was is nil unless a rollback recreates a removed user.
func (t *turn) newHome(home string, was *removal[userState]) error {
	system := t.args().system
	at, err := t.w.Resolve(home, true)
	if err != nil {
		return &port.AttrError{Attr: "home", Summary: "Home directory cannot be created", Err: err}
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
		return attrError("home", "Home directory cannot be created", "%s is a %s", host.Quoted(home), n.Type)
	case !t.getsHome(was, home, at.Real):
		t.sayHome(home, homeNotMade)
		return nil
	}
	t.to.HomeExists, t.to.MadeHome, t.to.HasBareHome = true, at.Real, system
	t.sayHome(home, homeMade)
	return nil
}

// sayHome adds a phrase about a new user's home to the plan's text. It remembers the phrase's index, so that
// reasonWithHome can replace it later.
func (t *turn) sayHome(home, how string) {
	t.to.homeAt = len(t.said)
	t.say("home %s %s", host.Quoted(home), how)
}

// reasonWithHome returns the plan's description of a new user, with the given text after the words "home PATH".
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
func tree(w *port.World, dir string) (files []replace.PathNode, err error) {
	err = host.Walk(w.Dirs, dir, func(p string, _ host.Node) error {
		n, err := w.Host.Observe(w.Dirs, p, 0)
		if err == nil && n.Type != host.Absent {
			n.Links = 0
			files = append(files, replace.PathNode{Path: p, Node: n})
		}
		return err
	})
	return files, err
}

// isMadeParent reports whether golem created a directory only as the parent of another path.
func isMadeParent(w *port.World, dir string) bool { return w.Owners(dir).Any(port.AsMadeParent) }

// homeContents groups the files in a home that golem created by their origin.
type homeContents struct {
	// exists is true if the home exists, and dir is the home directory itself.
	exists bool
	dir    replace.PathNode
	// own lists the files that golem created together with the user. A directory precedes its contents.
	own []replace.PathNode
	// The field declared lists the paths that glyphs still declare after the run. The field parents lists their parent
	// directories.
	declared, parents []string
	// foreign lists the files that somebody else added, and the other users that share the home.
	foreign []string
}

// contentsOf groups the files in a home that golem created by who added them. The callback reports whether a glyph
// still needs a path.
func contentsOf(w *port.World, s userState, needed func(path string) bool) (homeContents, error) {
	files, err := tree(w, s.MadeHome)
	if err != nil || len(files) == 0 || files[0].Node.Type != host.Dir {
		return homeContents{}, err
	}
	skel, err := skeleton(w, s)
	if err != nil {
		return homeContents{}, err
	}
	contents := homeContents{exists: true, dir: files[0]}
	dir := path.Join(s.MadeHome, sshDir)
	keys := path.Join(dir, keysName)
	if at, err := w.Resolve(s.home(), true); err != nil || at.Real != s.MadeHome { // the user's home has changed
		if s, err = withHome(w, s, s.MadeHome); err != nil {
			return homeContents{}, err
		}
		s.MadeSSH = false
	} else if len(s.AddedKeys) > 0 {
		s.MadeSSH = true // older versions of golem lost this flag when they replaced all keys
	}
	added := s.Keys != nil && !slices.ContainsFunc(keyLines(*s.Keys), func(key string) bool { return !slices.Contains(s.AddedKeys, key) })
	stamps := s.MadeHome + stampsDir
	hasStamps := slices.ContainsFunc(files, func(f replace.PathNode) bool { return f.Path == stamps })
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
		case n.Type == host.Absent, isRemovedWithParent(w, f.Path):
		case needed(f.Path) && (n.Type != host.Dir || w.Owners(f.Path).Any(port.ByGlyph|port.ByArchive)):
			contents.declared = append(contents.declared, host.Quoted(f.Path))
		case needed(f.Path) && (cameWithUser || isMadeParent(w, f.Path)):
			contents.parents = append(contents.parents, f.Path)
		case strings.HasPrefix(path.Base(f.Path), replace.TempPrefix), forStamps,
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

// isForStamps reports whether f is a file in which systemd records a timer's last run, or a directory above such files.
func isForStamps(f replace.PathNode, stamps string) bool {
	if f.Node.Type == host.Dir {
		return f.Path == stamps || host.Beneath(stamps, f.Path)
	}
	return f.Node.Type == host.File && f.Node.Size == 0 && strings.HasPrefix(f.Path, stamps+"/stamp-")
}

// skeletonTree observes /etc/skel and its files, or nothing for a home that gets none of them.
func skeletonTree(w *port.World, s userState) ([]replace.PathNode, error) {
	if s.HasBareHome {
		return nil, nil
	}
	return tree(w, skelDir)
}

// skeleton returns the files of /etc/skel that a user's new home gets, keyed by their path below the home.
func skeleton(w *port.World, s userState) (map[string]host.Node, error) {
	files, err := skeletonTree(w, s)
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

// SkeletonFiles lists the files that golem copied from /etc/skel into the home of the user whose record is rec.
func SkeletonFiles(w *port.World, rec *state.Record) []string {
	var left userState
	if json.Unmarshal(rec.After, &left) != nil || left.MadeHome == "" {
		return nil
	}
	skel, err := skeleton(w, left)
	if err != nil {
		return nil // planning the home's creation reports this error
	}
	var files []string
	for rel, n := range skel {
		if p := left.MadeHome + rel; n.Type != host.Dir && !slices.Contains(left.FoundSkeleton, p) {
			files = append(files, p)
		}
	}
	return files
}

// homeFiles lists the files to create for a new home: the directory and the contents of /etc/skel.
// If the home already exists as a parent directory, it lists only the missing files.
func homeFiles(w *port.World, s userState) ([]replace.PathNode, error) {
	files := slices.Clone(s.Parents)
	uid, gid := s.uid(), s.gid()
	if len(s.Handovers) == 0 {
		files = append(files, replace.PathNode{Path: s.MadeHome, Node: dirNode(homeMode(w), uid, gid)})
	}
	skel, err := skeletonTree(w, s)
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
		files = append(files, replace.PathNode{Path: p, Node: n})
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

// A userReconciler manages users, and the homes that golem created for them.
type userReconciler struct{ single.Reconciler[userState] }

// Keeps returns the home that golem created or will create for a user, even if the glyph has no home argument.
// For a new system user it returns the home's parent, since that user gets a home only if no glyph needs the path itself.
func (userReconciler) Keeps(w *port.World, resource string, g *scrolls.Glyph) []string {
	if rec := w.Record(UserSort, resource); rec != nil {
		var left userState
		if json.Unmarshal(rec.After, &left) == nil && left.MadeHome != "" {
			return []string{left.MadeHome}
		}
	}
	args := userArgumentsOf(g.Attrs)
	if _, there := w.Host.Names().Users[resource]; there || port.Absent(g.Attrs) {
		return nil
	}
	if args.system && !args.hasHome {
		return nil
	}
	at, err := w.Resolve(cmp.Or(args.home, "/home/"+resource), true)
	switch {
	case err != nil: // newHome reports this error
		return nil
	case args.system:
		return []string{path.Dir(at.Real)}
	}
	return []string{at.Real}
}

// HasMadeHome reports whether a user exists with a home that golem created, at this point of the run.
func HasMadeHome(w *port.World, name string) (bool, error) {
	if s, ok := UserReconciler.Foreseen(w, name); ok {
		return s.There && s.MadeHome != "", nil
	}
	rec := w.Record(UserSort, name)
	if rec == nil { // golem no longer manages the user, and left its home
		_, there := w.Host.Names().Users[name]
		return there, nil
	}
	var left userState
	err := json.Unmarshal(rec.After, &left)
	return left.MadeHome != "", err
}

// MadeHomeBefore returns the path of a user's home before the given planned change, if golem created that home.
// It returns "" otherwise, and for a change that is not about a user.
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

// isRemovedWithParent reports whether the plan so far removes a directory above p.
func isRemovedWithParent(w *port.World, p string) bool {
	return slices.ContainsFunc(host.Ancestors(p), func(dir string) bool {
		n, foreseen := w.Planned(dir)
		return foreseen && n.Type == host.Absent
	})
}
