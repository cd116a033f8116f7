package git

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/single"
)

// A submodule is a checkout of its own: golem clones, moves and removes it like any other, so it costs no work either. A new one
// has its repository in its own .git, which git supports as well as one in .git/modules.

// Submodules is the state of a checkout's submodules. The journal holds it.
type Submodules struct {
	// Astray has the submodules, at any depth, that are not at the commit which their checkout names. It maps each path to
	// the commit there; "" if it is not checked out.
	Astray map[string]string `json:"astray,omitempty"`
}

// astray returns Submodules.Astray; nil for a state that an older golem recorded.
func (c Checkout) astray() map[string]string {
	if c.Submodules == nil {
		return nil
	}
	return c.Submodules.Astray
}

// below returns the state of the submodules in one submodule.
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

// tellAstray describes the first submodule that does not follow its checkout.
func tellAstray(c Checkout) string {
	path := slices.Min(slices.Collect(maps.Keys(c.astray())))
	if commit := c.astray()[path]; commit != "" {
		return fmt.Sprintf("the submodule %s is at another commit (%s)", host.Quoted(path), short(commit))
	}
	return "the submodule " + host.Quoted(path) + " is not checked out"
}

// A submodule is one that the checkout's commit names.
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
		if len(field) != 3 || field[0] != modeSubmodule || field[2] != "0" || name == "" || settings[name+".update"] == "none" {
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

// readSubmodules compares the submodules with the commits that the checkout names.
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

// followSubmodules brings each submodule to the commit that the checkout names, or that to says of it.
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
	if err != nil || !now.is() && parent.Submodules == nil { // an older golem checked none out
		return err
	}
	online, err := e.online(ctx, parent.Source) // the parent's login and ssh command count
	if err != nil {
		return err
	}
	if !isLocal(parent.Source) { // a server must not have golem clone the host's own files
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

// syncSubmodules gives the submodules whose URL has changed in .gitmodules their new one.
func (e editor) syncSubmodules(ctx context.Context, before []submodule) error {
	all, err := e.submodules(ctx)
	for _, s := range all {
		if err == nil && slices.ContainsFunc(before, func(old submodule) bool { return old.path == s.path && old.url != s.url }) {
			err = e.submoduleCommand(ctx, "sync", s)
		}
	}
	return err
}

// dropSubmodules empties the submodules that a move removes.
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

// dropSubmodule empties a submodule's directory. One that holds work stays, except in an undo: that backs the work up.
func (e editor) dropSubmodule(ctx context.Context, s submodule, undo bool) error {
	r, now, err := e.openSubmodule(ctx, s)
	if err != nil || !now.is() {
		return err
	}
	found, err := r.findWork(ctx, now, s.commit)
	if err != nil || !undo && (found.repository != "" || len(found.files) > 0) {
		return err
	}
	if !undo { // its repository goes with it, and no step has that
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

// openSubmodule returns the runner and the state of a submodule that has its own .git directory; no checkout for any other.
func (r runner) openSubmodule(ctx context.Context, s submodule) (runner, Checkout, error) {
	if n, err := r.w.Look(s.dir + "/.git"); err != nil || n.Type != host.Dir {
		return r, Checkout{}, err
	}
	now, err := readCheckout(ctx, r.w, s.dir)
	return r.at(s.dir), now, err
}

// addSubmoduleWork replaces the files of each submodule in found with the work that the submodule holds.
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
