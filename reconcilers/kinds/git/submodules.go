package git

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
)

// golem treats a submodule like any other checkout, so that its local changes are equally safe. A new submodule keeps
// its repository in its own .git directory, which git supports as well as .git/modules.

// Submodules is the state of a checkout's submodules. The journal holds it.
type Submodules struct {
	// Astray lists the submodules, at any depth, that are not at the commit which their parent records. It maps each
	// path to its actual commit, or to "" if it is not checked out.
	Astray map[string]string `json:"astray,omitempty"`
}

// astray returns the submodules that are not at the commit which their parent records. It is nil for states that older
// versions of golem saved.
func (c Checkout) astray() map[string]string {
	if c.Submodules == nil {
		return nil
	}
	return c.Submodules.Astray
}

// below returns the state of the submodules that are nested in the submodule at path.
func (s *Submodules) below(path string) *Submodules {
	if s == nil {
		return nil
	}
	inner := &Submodules{map[string]string{}}
	for name, commit := range s.Astray {
		if rest, ok := strings.CutPrefix(name, path+"/"); ok {
			inner.Astray[rest] = commit
		}
	}
	return inner
}

// describeAstray describes the first submodule that is not at the commit which its parent records.
func describeAstray(c Checkout) string {
	path := slices.Min(slices.Collect(maps.Keys(c.astray())))
	if commit := c.astray()[path]; commit != "" {
		return fmt.Sprintf("the submodule %s is at another commit (%s)", host.Quoted(path), short(commit))
	}
	return "the submodule " + host.Quoted(path) + " is not checked out"
}

// A submodule is an entry of .gitmodules, with the commit that the parent's index records for it.
type submodule struct{ name, path, dir, url, commit string }

// submodules lists the checkout's submodules, except those with `update = none`.
func (r runner) submodules(ctx context.Context) ([]submodule, error) {
	if n, err := r.w.Lstat(r.dir + "/.gitmodules"); err != nil || n.Type != host.File {
		return nil, err
	}
	records, err := r.list(ctx, "config", "--file", ".gitmodules", "-z", "--list")
	if err != nil {
		return nil, err
	}
	settings, names := map[string]string{}, map[string]string{}
	for _, record := range records {
		key, value, _ := strings.Cut(record, "\n")
		settings[key] = value
		if section, ok := strings.CutSuffix(key, ".path"); ok && strings.HasPrefix(key, "submodule.") {
			names[value] = section
		}
	}
	index, err := r.list(ctx, "ls-files", "--stage", "-z")
	var all []submodule
	for _, record := range index { // "mode id stage\tname"
		head, path, _ := strings.Cut(record, "\t")
		field, name := strings.Fields(head), names[path]
		isSubmodule := len(field) == 3 && field[0] == modeSubmodule && field[2] == "0" // another stage is a merge conflict
		if !isSubmodule || name == "" || settings[name+".update"] == "none" {
			continue
		}
		dir, err := r.absolute(path)
		if err != nil {
			return nil, err
		}
		all = append(all, submodule{name, path, dir, settings[name+".url"], field[1]})
	}
	return all, err
}

// readSubmodules finds the submodules that are not at their recorded commits.
func (r runner) readSubmodules(ctx context.Context) (*Submodules, error) {
	all, err := r.submodules(ctx)
	found := &Submodules{map[string]string{}}
	for _, s := range all {
		now, err := checkouts{}.Look(ctx, r.w, s.dir)
		if err != nil {
			return nil, err
		}
		if now.Commit != s.commit {
			found.Astray[s.path] = now.Commit
		}
		for path, commit := range now.astray() {
			found.Astray[s.path+"/"+path] = commit
		}
	}
	return found, err
}

// followSubmodules switches each submodule to its recorded commit, or to the commit in to.Submodules if it is listed there.
func (e editor) followSubmodules(ctx context.Context, to Checkout, undo bool) error {
	all, err := e.submodules(ctx)
	for _, s := range all {
		if commit, astray := to.astray()[s.path]; astray {
			s.commit = commit
		}
		if s.commit == "" {
			err = e.dropSubmodule(ctx, s, undo)
		} else {
			err = e.followSubmodule(ctx, s, to, undo)
		}
		if err != nil {
			return fmt.Errorf("update the submodule %s: %w", host.Quoted(s.path), err)
		}
	}
	return err
}

func (e editor) followSubmodule(ctx context.Context, s submodule, parent Checkout, undo bool) error {
	now, err := checkouts{}.Look(ctx, e.w, s.dir)
	if err != nil || (!now.is() && parent.Submodules == nil) { // an older golem did not check submodules out
		return err
	}
	online, err := e.online(ctx, parent.Source) // use the parent's credentials and ssh command
	if err != nil {
		return err
	}
	if !isLocal(parent.Source) { // a remote repository must not make golem clone local paths
		online.env = append(online.env, "GIT_PROTOCOL_FROM_USER=0")
	}
	sub, to := editor{online.at(s.dir), e.journal}, now
	to.Commit, to.Submodules = s.commit, parent.Submodules.below(s.path)
	if now.is() {
		if now.Commit != to.Commit {
			to.Branch = ""
		}
		if sub.runner, err = sub.open(); err != nil {
			return err
		}
		return sub.move(ctx, now, to, undo)
	}
	if err := e.submoduleCommand(ctx, "init", s); err != nil {
		return err
	}
	if to.Source, err = e.ask(ctx, "config", "--get", s.name+".url"); err != nil {
		return err
	}
	_, to.PrivateLogin = loginOf(to.Source)
	return sub.clone(ctx, now, to)
}

func isLocal(source string) bool {
	return strings.HasPrefix(source, "/") || strings.HasPrefix(source, "file:")
}

func (e editor) submoduleCommand(ctx context.Context, verb string, s submodule) error {
	return e.do(ctx, "--literal-pathspecs", "submodule", "--quiet", verb, "--", s.path)
}

// syncSubmodules runs `git submodule sync` for each submodule whose URL has changed in .gitmodules.
func (e editor) syncSubmodules(ctx context.Context, before []submodule) error {
	all, err := e.submodules(ctx)
	for _, s := range all {
		if err == nil && slices.ContainsFunc(before, func(old submodule) bool { return old.path == s.path && old.url != s.url }) {
			err = e.submoduleCommand(ctx, "sync", s)
		}
	}
	return err
}

// dropSubmodules empties the directories of the submodules that the new commit no longer has.
func (e editor) dropSubmodules(ctx context.Context, all []submodule, deltas []delta, undo bool) error {
	for _, s := range all {
		if slices.ContainsFunc(deltas, func(d delta) bool { return d.path == s.dir && d.to.mode != modeSubmodule }) {
			if err := e.dropSubmodule(ctx, s, undo); err != nil {
				return fmt.Errorf("remove the submodule %s: %w", host.Quoted(s.path), err)
			}
		}
	}
	return nil
}

// dropSubmodule empties a submodule's directory. A submodule with local changes is kept, except in an undo, which backs
// them up.
func (e editor) dropSubmodule(ctx context.Context, s submodule, undo bool) error {
	r, now, err := e.openSubmodule(ctx, s)
	if err != nil || !now.is() {
		return err
	}
	found, err := r.findWork(ctx, now, s.commit)
	hasWork := found.repository != "" || len(found.files) > 0
	if err != nil || (!undo && hasWork) {
		return err
	}
	if !undo { // its .git directory is deleted too, and the journal has no copy of it
		if err := (editor{r, e.journal}).backUpWhole("a submodule that the checkout's new commit does not have"); err != nil {
			return err
		}
	}
	empty := single.Change[Checkout]{From: Checkout{Commit: s.commit}, To: Checkout{Dir: &host.Node{}}}
	if err := (editor{r, e.journal}).remove(ctx, now, empty); err != nil {
		return err
	}
	if err := e.unset(ctx, s.name+".url"); err != nil {
		return err
	}
	return e.unset(ctx, s.name+".active")
}

// openSubmodule returns a runner for a submodule, and its state. The state is empty unless the submodule has its own
// .git directory.
func (r runner) openSubmodule(ctx context.Context, s submodule) (runner, Checkout, error) {
	if n, err := r.w.Look(s.dir + "/.git"); err != nil || n.Type != host.Dir {
		return r, Checkout{}, err
	}
	now, err := readCheckout(ctx, r.w, s.dir)
	return r.at(s.dir), now, err
}

// addSubmoduleWork adds the submodules' local changes to the given list. The list initially has every file of a submodule
// as untracked; those entries are dropped.
func (r runner) addSubmoduleWork(ctx context.Context, found *work) error {
	all, err := r.submodules(ctx)
	for _, s := range all {
		sub, now, err := r.openSubmodule(ctx, s)
		if err != nil {
			return err
		}
		if !now.is() {
			continue
		}
		inner, err := sub.findWork(ctx, now, s.commit)
		if err != nil {
			return err
		}
		found.files = append(slices.DeleteFunc(found.files, func(path string) bool { return host.Beneath(path, s.dir) }), inner.files...)
		if found.repository == "" && inner.repository != "" {
			found.repository = inner.repository + " (in the submodule " + host.Quoted(s.path) + ")"
		}
	}
	return err
}
