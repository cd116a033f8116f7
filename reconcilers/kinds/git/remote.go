package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

const (
	tagPrefix = "refs/tags/"
	// mirrorPrefix holds a copy of each tag that golem fetched, because git does not distinguish fetched tags from local ones.
	mirrorPrefix = "refs/golem/tags/"
)

// heads caches the commit that each source and version resolved to, so that an apply uses the commit that its plan showed.
type heads struct {
	mu    sync.Mutex
	known map[string]string
	tags  map[string]bool // the names that are tags
}

func headsOf(w *port.World) *heads {
	return host.Remember(&w.Host.Cache, "git", func() *heads { return &heads{known: map[string]string{}, tags: map[string]bool{}} })
}

func (h *heads) isTag(source, version string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tags[source+"\x00"+version]
}

// commitOf resolves a glyph's version to a commit ID, querying the remote if necessary.
func commitOf(ctx context.Context, w *port.World, v single.View[Checkout], source string) (string, error) {
	version := argumentsOf(v.Glyph.Attrs).version
	if commitID().MatchString(version) {
		return peel(ctx, w, v, version)
	}
	if sameCommit(v.Now.Commit, version) {
		return v.Now.Commit, nil
	}
	h := headsOf(w)
	h.mu.Lock()
	defer h.mu.Unlock()
	key := source + "\x00" + version
	if commit := h.known[key]; commit != "" {
		return commit, nil
	}
	r, err := askerFor(ctx, w, v)
	if err != nil {
		return "", err
	}
	names := refNames(version)
	found, err := r.remoteRefs(ctx, source, names...)
	if err != nil {
		return "", err
	}
	var head string
	if at := slices.IndexFunc(names, func(name string) bool { return found[name] != "" }); at >= 0 {
		head, h.tags[key] = found[names[at]], strings.HasPrefix(names[at], tagPrefix)
	}
	if commit := r.pinnedCommit(ctx, v.Glyph, source, head); commit != "" {
		h.known[key] = commit
		return commit, nil
	}
	if shortID().MatchString(version) { // ls-remote shows only the tips of branches and tags, so an abbreviated id is resolved after the fetch
		return peel(ctx, w, v, version)
	}
	return "", unknownVersion(version)
}

// askerFor returns the runner that asks a glyph's source. It runs in the checkout if that is its user's, because the
// checkout's own settings may name a key or a proxy.
func askerFor(ctx context.Context, w *port.World, v view) (runner, error) {
	r, err := runnerFor(ctx, w, v.Glyph, v.Resource)
	if err != nil || !v.Now.observed {
		return r.at("/"), err
	}
	owner, err := ownerOf(ctx, w, v.Resource)
	if err != nil || owner.user().UID != r.user().UID {
		return r.at("/"), err
	}
	owner.env = r.env
	return owner, nil
}

// refNames returns the refs that a version may refer to, in order of precedence.
func refNames(version string) []string {
	names := []string{"refs/heads/" + version, tagPrefix + version + "^{}", tagPrefix + version}
	switch {
	case version == "":
		return []string{"HEAD"}
	case version == "HEAD", strings.HasPrefix(version, "refs/"):
		return append(names, version+"^{}", version)
	}
	return names
}

// unknownVersion returns the error for a version that the remote does not have.
func unknownVersion(version string) error {
	cause := fmt.Sprintf("the repository has no branch and no tag %q", version)
	switch branch, remote := strings.CutPrefix(version, "origin/"); {
	case version == "" || version == "HEAD":
		cause = "the repository has no default branch. Push a commit to it, or name a branch as the version"
	case remote:
		cause += fmt.Sprintf(". Name a branch as the repository itself does: %q", branch)
	case strings.Trim(version, "0123456789abcdef") == "" && len(version) < 7:
		cause += ". A commit id needs at least 7 digits"
	}
	return &port.AttrError{Attr: "version", Summary: "Unknown version", Err: errors.New(cause)}
}

// isShort reports whether id is an abbreviated commit ID.
func isShort(id string) bool { return shortID().MatchString(id) && !commitID().MatchString(id) }

// sameCommit reports whether the second commit ID equals the first, or abbreviates it.
func sameCommit(commit, id string) bool {
	isEqual := commit == id && id != ""
	return isEqual || (isShort(id) && strings.HasPrefix(commit, id))
}

// peel resolves an annotated tag's ID or an abbreviated ID to a commit in the checkout. It returns any other ID unchanged.
func peel(ctx context.Context, w *port.World, v single.View[Checkout], id string) (string, error) {
	if !v.Now.observed || v.Now.Commit == id {
		return id, nil
	}
	r, err := ownerOf(ctx, w, v.Resource)
	if err != nil {
		return "", err
	}
	commit, err := r.commit(ctx, id)
	return cmp.Or(commit, id), err
}

// remoteRefs returns the ids of a source's refs that match patterns, by name.
func (r runner) remoteRefs(ctx context.Context, source string, patterns ...string) (map[string]string, error) {
	r, err := r.online(ctx, source)
	if err != nil {
		return nil, err
	}
	out, err := r.ask(ctx, slices.Concat([]string{"ls-remote"}, r.sourceArgs(source), patterns)...)
	return parseRefs(out), err
}

// refs returns the ids of the checkout's refs, by name.
func (r runner) refs(ctx context.Context) (map[string]string, error) {
	out, err := r.ask(ctx, "for-each-ref", "--format=%(objectname)%09%(refname)")
	return parseRefs(out), err
}

func parseRefs(out string) map[string]string {
	refs := map[string]string{}
	for line := range strings.Lines(out) {
		if id, name, ok := strings.Cut(strings.TrimSpace(line), "\t"); ok {
			refs[name] = id
		}
	}
	return refs
}

var fetchHeadTag = pattern.Of(`(?m)^([0-9a-f]+)\t[^\t]*\ttag '(\S+)' of `)

// fetchedTags returns the ids of the tags that came from the remote, by ref. golem keeps copies of them under
// refs/golem/tags. Older versions did not, so it also reads FETCH_HEAD.
func (r runner) fetchedTags(refs map[string]string) (map[string]string, error) {
	fetched, err := r.read(r.gitDir + "/FETCH_HEAD")
	tags := map[string]string{}
	for name, id := range refs {
		if tag, ok := strings.CutPrefix(name, mirrorPrefix); ok {
			tags[tagPrefix+tag] = id
		}
	}
	for _, match := range fetchHeadTag().FindAllStringSubmatch(fetched, -1) {
		if name := tagPrefix + match[2]; refs[name] == match[1] {
			tags[name] = match[1]
		}
	}
	return tags, err
}

// fetch gets the source's branches and tags, and the wanted commit. It never overwrites a local tag.
func (r runner) fetch(ctx context.Context, to Checkout) error {
	r, err := r.online(ctx, to.Source)
	if err != nil {
		return err
	}
	refs, err := r.refs(ctx)
	if err != nil {
		return err
	}
	fetched, err := r.fetchedTags(refs)
	if err != nil {
		return err
	}
	get := func(prune string, refspecs ...string) error {
		args := []string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules", prune}
		return r.do(ctx, slices.Concat(args, r.sourceArgs(to.Source), refspecs)...)
	}
	all := []string{"+refs/heads/*:refs/remotes/origin/*", "+" + tagPrefix + "*:" + mirrorPrefix + "*"}
	if err = get("--no-prune", all...); exitCode(err) == 1 { // a deleted branch "fix" is in the way of a new "fix/a"
		err = get("--prune", all...)
	}
	if err != nil {
		return err
	}
	if err := r.updateTags(ctx, fetched); err != nil {
		return err
	}
	if commit, err := r.commit(ctx, to.Commit); err != nil || commit != "" {
		return err
	}
	if isShort(to.Commit) { // fetching a single commit requires its full ID
		return &blockedError{
			action: "find the commit " + to.Commit, cause: "the repository's branches and tags have none with that id, or several",
			hint: "check the version, or write the whole commit id",
		}
	}
	return get("--no-prune", to.Commit)
}

// updateTags creates the remote's new tags locally, and updates the tags that came from an earlier fetch.
func (r runner) updateTags(ctx context.Context, fetched map[string]string) error {
	refs, err := r.refs(ctx)
	if err != nil {
		return err
	}
	folders := map[string]bool{}
	for name := range refs {
		for _, folder := range host.Ancestors("/" + name) {
			folders[folder[1:]] = true
		}
	}
	var updates strings.Builder
	for mirror, id := range refs {
		tag, ok := strings.CutPrefix(mirror, mirrorPrefix)
		name := tagPrefix + tag
		blocked := folders[name] // the tags "a" and "a/b" exclude each other
		for _, folder := range host.Ancestors("/" + name) {
			blocked = blocked || refs[folder[1:]] != ""
		}
		mayWrite := !blocked && (refs[name] == "" || refs[name] == fetched[name])
		if ok && mayWrite && refs[name] != id {
			fmt.Fprintf(&updates, "update %s %s\n", name, id)
		}
	}
	if updates.Len() == 0 {
		return nil
	}
	return r.reading(updates.String()).do(ctx, "update-ref", "--stdin")
}
