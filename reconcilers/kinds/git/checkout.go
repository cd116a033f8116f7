package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Reconciler manages the glyphs of the kind "git".
var Reconciler = single.New[Checkout](&Kind, checkouts{})

// A Checkout is the state of a git checkout, as the journal stores it. The zero value means that the path does not exist.
type Checkout struct {
	// Commit is the ID of HEAD, and Branch the current branch, if any. The ID may be abbreviated if the commit is not
	// yet fetched; see sameCommit.
	Commit string `json:"commit,omitempty"`
	Branch string `json:"branch,omitempty"`
	// Source is the URL of the remote "origin".
	Source string `json:"source,omitempty"`
	// PrivateLogin is true if the source's password is stored in a separate file instead of in the remote's URL.
	PrivateLogin bool `json:"private_login,omitempty"`

	// Submodules is nil in a state that an older golem recorded.
	Submodules *Submodules `json:"submodules,omitempty"`
	// Tag names a tag to fetch, even if the checkout already has its commit. It is only set in a target state.
	Tag string `json:"tag,omitempty"`

	// Dir is set if the path is an empty directory instead of a checkout.
	Dir *host.Node `json:"dir,omitempty"`
	// Saved is the hash of a tar of the whole checkout in the journal. It is stored only in the undo data of a removal.
	Saved string `json:"blob,omitempty"`

	other    string // describes a path that is neither a checkout nor an empty directory, for an error message
	observed bool   // the state was read from the host, not predicted by the plan
}

func (c Checkout) is() bool { return c.Commit != "" }

// checkouts implements single.Resource.
type checkouts struct{ single.NoPreload }

func (checkouts) Name(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).path }

func (checkouts) Look(ctx context.Context, w *port.World, path string) (Checkout, error) {
	n, err := w.Look(path)
	if err != nil || n.Type == host.Absent {
		return Checkout{}, err
	}
	if n.Type != host.Dir {
		return Checkout{other: n.Type.Noun()}, nil
	}
	if dot, err := w.Look(path + "/.git"); err != nil || dot.Type == host.Absent {
		names, lerr := w.Names(path)
		if len(names) == 0 || slices.Equal(names, []string{lostAndFound}) {
			empty, oerr := w.Host.Observe(w.Dirs, path, 0)
			return Checkout{Dir: &empty}, errors.Join(err, lerr, oerr)
		}
		return Checkout{other: "a directory that git knows nothing of"}, errors.Join(err, lerr)
	}
	now, err := readCheckout(ctx, w, path)
	return now, unreadable(path, err)
}

func readCheckout(ctx context.Context, w *port.World, path string) (Checkout, error) {
	now := Checkout{observed: true}
	r, err := ownerOf(ctx, w, path)
	if err != nil {
		return now, err
	}
	if now.Commit, err = r.commit(ctx, "HEAD"); err != nil {
		return now, err
	}
	if !now.is() {
		return now, errors.New("HEAD names no commit that git can read")
	}
	if err := r.checkIndex(ctx); err != nil {
		return now, err
	}
	branch, err := r.lookUp(ctx, "symbolic-ref", "--quiet", "HEAD")
	if err != nil {
		return now, err
	}
	now.Branch = strings.TrimPrefix(branch, "refs/heads/")
	if now.Source, now.PrivateLogin, err = r.source(ctx); err != nil {
		return now, err
	}
	now.Submodules, err = r.readSubmodules(ctx)
	return now, err
}

// Compared normalizes a state for comparison. Older versions of golem did not record Submodules, so a nil value counts
// as "all submodules are up to date".
func (checkouts) Compared(c Checkout) any {
	c.Saved = ""
	if len(c.astray()) == 0 {
		c.Submodules = nil
	}
	return c
}

// Verify checks that HEAD and the submodules are as planned. If the plan names a branch, HEAD may be any commit on it.
// An undo does not check the submodules, because it may have kept some for their local changes.
func (checkouts) Verify(ctx context.Context, w *port.World, c single.Change[Checkout]) error {
	now, err := checkouts{}.Look(ctx, w, c.Resource)
	if err == nil && c.To.is() {
		c.To.Commit, err = peel(ctx, w, view{Request: port.Request{Resource: c.Resource}, Now: now}, c.To.Commit)
	}
	mismatch := &port.MismatchError{Subject: "git:" + host.Quoted(c.Resource)}
	switch {
	case err != nil:
		return err
	case now.Commit != c.To.Commit && (c.To.Branch == "" || now.Branch != c.To.Branch):
		mismatch.Difference = fmt.Sprintf("its commit is %s, not %s", cmp.Or(short(now.Commit), "none"), cmp.Or(short(c.To.Commit), "none"))
	case !c.Reverse && len(now.astray()) > 0:
		mismatch.Difference = describeAstray(now)
	default:
		return nil
	}
	return mismatch
}

// checkIndex fails if git cannot read the index.
func (r runner) checkIndex(ctx context.Context) error {
	_, err := r.ask(ctx, "ls-files", "--unmerged")
	return err
}

func (checkouts) Show(c Checkout) map[string]any {
	if !c.is() {
		return nil
	}
	shown := map[string]any{"commit": c.Commit, "source": masked(c.Source)}
	if c.Branch != "" {
		shown["branch"] = c.Branch
	}
	return shown
}

func (checkouts) Want(ctx context.Context, w *port.World, v single.View[Checkout]) (single.Target[Checkout], error) {
	args, source := argumentsOf(v.Glyph.Attrs), wantedSource(v)
	if v.Now.other != "" {
		return target{}, occupied(v.Resource, v.Now)
	}
	if err := checkGivenUser(w, v); err != nil {
		return target{}, err
	}
	if err := checkOwner(w, v); err != nil {
		return target{}, err
	}
	commit, lacks, err := wantedCommit(ctx, w, v, source)
	if err != nil {
		return target{}, err
	}
	to := Checkout{Commit: commit, Source: source, Submodules: &Submodules{}}
	if to.Tag, err = missingTag(ctx, w, v, source); err != nil {
		return target{}, unreadable(v.Resource, err)
	}
	_, to.PrivateLogin = loginOf(source)
	if v.Now.Commit == commit {
		to.Branch = v.Now.Branch
		if v.Left.Submodules == nil && Kind.Same(v.OnlyLayer(), v.Glyph) { // an older golem ignored submodules; leave them alone until the glyph changes
			to.Submodules = v.Now.Submodules
		}
		if v.Now.Source == source { // a password that is already in the URL stays there until the commit changes
			to.PrivateLogin = v.Now.PrivateLogin
		}
	}
	t := single.Target[Checkout]{To: to, Effect: port.EffectWrite, RunsPrograms: true, SawBeyond: true, Touches: []string{v.Resource}, Unknown: lacks}
	if lacks != nil && errors.As(lacks.Err, new(*programs.MissingError)) {
		t.Missing = lacks.Err
	}
	if v.Now.Commit == commit { // a move to another commit is refused instead
		t.Warnings = warnOfEdits(ctx, w, v)
	}
	t.Warnings = append(t.Warnings, warnOfWriters(w, v)...)
	isAsLeft := v.Now.is() && sameCommit(v.Now.Commit, v.Left.Commit) && v.Now.Source == source
	t.FollowsSource = isAsLeft && v.Now.Commit != commit
	t.Reason = difference(v.Now, to, sourceText(v.Glyph, to), args.version)
	t.Commits = commitRange(ctx, w, v, to)
	if isShort(commit) {
		t.AddNote("no branch or tag has that name, so the run looks for the commit")
	} else if args.version != "" && v.Now.Commit != commit {
		t.Reason += " (" + args.version + ")"
	}
	switchesCommit := v.Now.is() && v.Now.Commit != commit && commit != unknown
	if switchesCommit && v.Now.Source != source {
		t.AddNote("comes from " + sourceText(v.Glyph, to) + " now")
	}
	if n, err := w.Look(v.Resource + "/.gitmodules"); err == nil && n.Type == host.File && v.Now.Commit != commit {
		t.AddNote("its submodules follow")
	}
	noteOwner(w, v, &t)
	return t, nil
}

// occupied returns the error for a path that holds something other than a checkout.
func occupied(path string, now Checkout) error {
	err := fmt.Errorf("%s is %s, and not a checkout. Move it away first", host.Quoted(path), now.other)
	return &port.AttrError{Attr: "path", Summary: "Path or name is already in use", Err: err}
}

// wantedSource returns a glyph's source URL. It keeps credentials in the checkout's URL that did not come from the scroll.
func wantedSource(v view) string {
	source := argumentsOf(v.Glyph.Attrs).source
	if source == withoutLogin(v.Now.Source) && (v.Old == nil || argumentsOf(v.Old.Attrs).source == source) {
		return v.Now.Source
	}
	return source
}

// sourceText formats a checkout's source for messages, with secrets masked.
func sourceText(g *scrolls.Glyph, c Checkout) string {
	return port.ArgText(g, "source", masked(c.Source))
}

// owns reports whether a user exists and owns a node.
func owns(w *port.World, user string, n host.Node) bool {
	uid, err := w.Host.UserID(user)
	return err == nil && uid == n.UID
}

// checkOwner fails if the glyph's `user` has changed to somebody who does not own the existing checkout. That user might
// be unable to read its files.
func checkOwner(w *port.World, v view) error {
	user := argumentsOf(v.Glyph.Attrs).user
	isUnchanged := v.Old != nil && argumentsOf(v.Old.Attrs).user == user
	isGiven := givenUser(w, v.Resource) != "" // to this user, or checkGivenUser would have failed
	getsNewUser := user != "" && !isUnchanged && !isGiven
	if !v.Now.observed || !getsNewUser {
		return nil
	}
	n, err := w.Lstat(v.Resource)
	if err != nil || owns(w, user, n) {
		return err
	}
	return (&blockedError{
		"Checkout belongs to another user", fmt.Sprintf("manage %s as %s", host.Quoted(v.Resource), user), "it belongs to " + w.Host.UserName(n.UID),
		fmt.Sprintf("give it to that user (chown -R %s: %s), or move it away for a new clone", user, host.Quoted(v.Resource)),
	}).stopLeaf("user")
}

// difference describes for the plan how the current checkout differs from the planned checkout.
func difference(now, to Checkout, source, version string) string {
	switch {
	case to.Commit == unknown && version != "": // a tag has no newest commit
		return "a commit of " + source
	case to.Commit == unknown:
		return "the newest commit of " + source
	case !now.is():
		return "commit " + short(to.Commit) + " of " + source
	case now.Commit != to.Commit:
		return "commit " + short(now.Commit) + " → " + short(to.Commit)
	case now.Source != to.Source:
		return "comes from " + source + " now"
	case len(now.astray()) > len(to.astray()):
		return describeAstray(now)
	case to.Tag != "":
		return "fetches the tag " + host.Quoted(to.Tag)
	}
	return "already at commit " + short(to.Commit)
}

// unknown is the placeholder for a commit that can only be resolved during the apply.
const unknown = "unknown"

func short(commit string) string { return commit[:min(len(commit), 8)] }

func (checkouts) Undeclare(ctx context.Context, w *port.World, v single.View[Checkout]) (single.Target[Checkout], error) {
	leave := func(reason string) (single.Target[Checkout], error) {
		return single.Target[Checkout]{Forget: true, Reason: reason}, nil
	}
	if off := place.MovedOff(w, v.Resource+"/.git"); off != "" {
		return leave("left as it is: " + off)
	}
	if !v.Now.is() {
		return leave("already gone")
	}
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed {
		return leave("it was there before golem; left as it is")
	}
	t := single.Target[Checkout]{To: v.Found, Effect: port.EffectRestore, RunsPrograms: true, SawBeyond: true, Touches: []string{v.Resource}}
	t.Reason = "commit " + short(v.Now.Commit) + " → " + short(v.Found.Commit)
	t.Commits = commitRange(ctx, w, v, v.Found)
	if !v.Found.is() {
		t.Effect, t.Reason = port.EffectDelete, "golem cloned it, and nothing in it was changed"
	} else if v.Now.Commit == v.Found.Commit && len(v.Found.astray()) > 0 {
		t.Reason = "as before golem, " + describeAstray(v.Found)
	} else if v.Now.Commit == v.Found.Commit {
		t.Reason = "its original branch and source, at commit " + short(v.Now.Commit)
	}
	if link := w.LinkTo(v.Resource); link != "" && !t.To.is() && t.To.Dir == nil {
		dir, err := w.Host.Observe(w.Dirs, v.Resource, 0)
		t.To.Dir = &dir
		t.AddNote("the empty directory stays: the link " + host.Quoted(link) + " leads to it")
		return t, err
	}
	return t, nil
}

// Adopt returns the attributes that declare a checkout as it is.
func (c checkouts) Adopt(ctx context.Context, w *port.World, path string) (scrolls.Attrs, error) {
	if err := port.RefuseFirst(host.CheckPath("path", path)); err != nil {
		return nil, err
	}
	now, err := c.Look(ctx, w, path)
	switch {
	case err != nil:
		return nil, err
	case !now.is():
		return nil, port.Refuse("no checkout is there")
	case now.Source == "":
		return nil, port.Refuse("it was cloned from nowhere: it has no origin")
	}
	a := scrolls.Attrs{"path": path, "source": withoutLogin(now.Source), "version": now.Commit}
	if n, err := w.Lstat(path); err == nil && n.UID != w.Host.UID {
		a["user"] = w.Host.UserName(n.UID)
	}
	return a, nil
}

// InFile is a part of the port.ResourceType: a directory may be a checkout.
func (c checkouts) InFile(ctx context.Context, w *port.World, path string) []string {
	if dot, err := w.Look(path + "/.git"); err != nil || dot.Type == host.Absent {
		return nil
	}
	if _, err := c.Adopt(ctx, w, path); err != nil {
		return nil
	}
	return []string{path}
}
