package compose

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
)

// Compose runs as root, so whoever can write a file that it loads can mount any file of the host. A person must
// therefore review each new version of such a file, unless the scroll declares it or its writers may use docker anyway
// (ADR 0147).

// hashUndeclared returns a hash of each loaded file that exists, and that neither the project nor another glyph declares.
func (t *turn) hashUndeclared(files loadedFiles, isProjects func(string) bool) (map[string]string, error) {
	hashes := map[string]string{}
	for _, p := range files.all() {
		if isProjects(p) || t.isDeclaredWhole(p) {
			continue
		}
		n, err := t.futureNode(p)
		if err != nil {
			return nil, err
		}
		text, err := t.futureText(p)
		if err != nil {
			return nil, err
		}
		if n.Type != host.Absent {
			hashes[p] = hashOf(n.Target, n.Hash, text)
		}
	}
	return hashes, nil
}

// isDeclaredWhole reports whether a file or link glyph declares the path's content, and so repairs a change by hand.
func (t *turn) isDeclaredWhole(p string) bool {
	return slices.ContainsFunc(t.w.Claims(p), func(key scrolls.Key) bool {
		g := t.w.InForce(key)
		if g == nil || g.Attrs["overwrite"] == false {
			return false
		}
		hasContent := g.Attrs["content"] != nil || g.Attrs["content_base64"] != nil || g.Attrs["source"] != nil
		return g.Kind == "link" || (g.Kind == "file" && hasContent)
	})
}

// isInReleasedTree reports whether a path is inside a checkout or an archive that this run changes. The plan cannot
// know such a file's next version.
func (t *turn) isInReleasedTree(p string) bool {
	return slices.ContainsFunc(cmp.Or(t.approved, t).causes.paths, func(tree string) bool { return host.Beneath(p, tree) })
}

// A foreignFile is an undeclared file of a project that is new or changed, and that an untrusted user can write.
type foreignFile struct {
	path, hash string
	writer     string // like "the user dev"
	// needsReview is false for a file that was in use before golem first hashed the project's files.
	needsReview bool
}

// findForeign returns the foreign files among the undeclared ones. composeFiles are those that golem names to compose.
func (t *turn) findForeign(hashes map[string]string, composeFiles []string) (all []foreignFile, _ error) {
	inUse := t.realPaths(slices.Concat(t.From.ComposeFiles, t.left.ComposeFiles))
	for _, p := range slices.Sorted(maps.Keys(hashes)) {
		isNewComposeFile := slices.Contains(t.realPaths(composeFiles), p) && !slices.Contains(inUse, p)
		isNewOverride := isNewComposeFile && len(t.args.files) == 0
		if t.left.Undeclared[p] == hashes[p] || (t.isInReleasedTree(p) && !isNewOverride) {
			continue
		}
		writer, err := t.writers.writerOf(p)
		if err != nil {
			return nil, err
		}
		if writer != "" {
			all = append(all, foreignFile{p, hashes[p], writer, t.left.Undeclared != nil || isNewComposeFile})
		}
	}
	return all, nil
}

// hasFileToReview reports whether a project that is otherwise unchanged has a foreign file that needs a review.
func (t *turn) hasFileToReview() (bool, error) {
	in := t.left.invocation
	if len(t.args.files) == 0 && len(in.ComposeFiles) > 0 {
		in.ComposeFiles = slices.Concat(in.ComposeFiles, overrideNames(in.ComposeFiles[0]))
	}
	files, err := t.presentFiles(in)
	if err != nil {
		return false, err
	}
	hashes, err := t.hashUndeclared(files, func(p string) bool {
		return slices.ContainsFunc(t.left.Files, func(f managedFile) bool { return string(f.Path) == p })
	})
	if err != nil {
		return false, err
	}
	foreign, err := t.findForeign(hashes, in.ComposeFiles)
	return slices.ContainsFunc(foreign, func(f foreignFile) bool { return f.needsReview }), err
}

// reviewUndeclared warns of the layout's foreign files, and keeps an unattended run from applying them. During an
// apply, it fails for a foreign file that the approved plan did not name.
func (t *turn) reviewUndeclared(l layout) (err error) {
	t.To.Undeclared = l.undeclared
	if t.foreign, err = t.findForeign(l.undeclared, l.ComposeFiles); err != nil {
		return err
	}
	for _, f := range t.foreign {
		name, status := host.Quoted(f.path), "is not declared"
		if f.needsReview {
			status = "is new"
		}
		if t.left.Undeclared[f.path] != "" {
			status = "has changed"
		}
		fact := fmt.Sprintf("%s %s, and %s can write it without being in the group %s", name, status, f.writer, dockerGroup)
		t.warn("dir", "%s. Compose loads it as root. Read the file before you approve; then declare it, or let only root write it and %s.",
			fact, host.Quoted(path.Dir(f.path)))
		if !f.needsReview || t.w.RollsBack { // nothing holds back an undo
			continue
		}
		if t.approved != nil && !slices.Contains(t.approved.foreign, f) {
			return fmt.Errorf("load %s, which the plan did not name: %w", name, swap.ErrMoved)
		}
		t.NeedsReview = port.JoinReasons(t.NeedsReview, fact)
	}
	return nil
}

// privateNode returns a file that only root can read. If it has no secret, an owner who may use docker keeps it, and
// with it the use of compose's own commands.
func (t *turn) privateNode(p, text string, hasSecret bool) (host.Node, error) {
	n := textNode(text, privateMode)
	now, err := t.look(p)
	if err != nil || now.Type != host.File || now.UID == os.Geteuid() {
		return n, err
	}
	mayUse, err := t.writers.mayUseDocker(now.UID)
	if hasSecret || !mayUse {
		n.UID, n.GID = os.Geteuid(), os.Getegid()
	}
	return n, err
}
