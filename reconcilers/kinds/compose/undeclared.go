package compose

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
)

// The files that compose loads are a project's inputs, whoever wrote them. The journal has a hash of each, so that an edit
// shows in the next plan.
//
// Compose runs as root, so whoever can write a file that it loads can mount any file of the host. A person must
// therefore review each new version of such a file, unless the scroll declares it or its writers may use docker anyway
// (docs/design/containers.md).

// hashUndeclared returns a hash of each loaded file that exists, and that neither the project nor another glyph declares.
func (in *inputs) hashUndeclared(files loadedFiles, isProjects func(string) bool) (map[string]string, error) {
	hashes := map[string]string{}
	for _, p := range files.all() {
		if isProjects(p) || claims.IsCodeAfterRun(in.world, p) {
			continue
		}
		n, err := in.futureNode(p)
		if err != nil {
			return nil, err
		}
		text, err := in.futureText(p)
		if err != nil {
			return nil, err
		}
		if n.Type != host.Absent {
			hashes[p] = hashOf(n.Target, n.Hash, text)
		}
	}
	return hashes, nil
}

// A foreignFile is an undeclared file of a project that is new or changed, and that an untrusted user can write.
type foreignFile struct {
	path, hash string
	writer     string // like "the user dev"
	// needsReview is false for a file that was in use before golem first hashed the project's files.
	needsReview bool
}

// hashPresent is hashUndeclared for a project as the last apply left it. It also hashes an override file that is new.
func (in *inputs) hashPresent(left project, findsOverrides bool) (hashes map[string]string, composeFiles []string, _ error) {
	call := left.invocation
	if findsOverrides {
		call = call.withOverrides()
	}
	files, err := in.presentFiles(call)
	if err != nil {
		return nil, nil, err
	}
	hashes, err = in.hashUndeclared(files, left.manages)
	return hashes, call.ComposeFiles, err
}

// areAsApplied reports whether the undeclared files of an otherwise unchanged project need neither an apply nor a review.
func (in *inputs) areAsApplied(left, running project, findsOverrides bool) (bool, error) {
	hashes, composeFiles, err := in.hashPresent(left, findsOverrides)
	if err != nil {
		return false, err
	}
	if edited := slices.DeleteFunc(left.editedInputs(hashes), left.manages); len(edited) > 0 {
		return false, nil
	}
	foreign, err := in.findForeign(hashes, composeFiles, left, running, findsOverrides)
	return !slices.ContainsFunc(foreign, func(f foreignFile) bool { return f.needsReview }), err
}

// editedInputs lists the undeclared files that have other hashes than p recorded. It returns none for the record of an older
// golem, under which an edit had no effect: an upgrade of golem must not release such an edit.
func (p project) editedInputs(hashes map[string]string) []string {
	if p.Copies == nil {
		return nil
	}
	return changedKeys(p.Undeclared, hashes)
}

// findForeign returns the foreign files among the undeclared ones. composeFiles are those that golem names to compose.
func (in *inputs) findForeign(hashes map[string]string, composeFiles []string, left, running project, findsOverrides bool) (all []foreignFile, _ error) {
	inUse := in.realPaths(slices.Concat(running.ComposeFiles, left.ComposeFiles))
	for _, p := range slices.Sorted(maps.Keys(hashes)) {
		isNewComposeFile := slices.Contains(in.realPaths(composeFiles), p) && !slices.Contains(inUse, p)
		isNewOverride := isNewComposeFile && findsOverrides
		if left.Undeclared[p] == hashes[p] || (in.isInReleasedTree(p) && !isNewOverride) {
			continue
		}
		writer, err := in.writers.writerOf(p)
		if err != nil {
			return nil, err
		}
		if writer != "" {
			all = append(all, foreignFile{p, hashes[p], writer, left.Undeclared != nil || isNewComposeFile})
		}
	}
	return all, nil
}

// isInReleasedTree reports whether a path is inside a checkout or an archive that this run changes. The plan cannot
// know such a file's next version.
func (in *inputs) isInReleasedTree(p string) bool {
	return slices.ContainsFunc(in.plannedPaths, func(tree string) bool { return host.Beneath(p, tree) })
}

// reviewUndeclared records the layout's undeclared files. It warns of the foreign ones, and keeps an unattended run from
// applying them. During an apply, it fails for a foreign file that the approved plan did not name.
func (t *turn) reviewUndeclared(l layout) (err error) {
	in := t.inputs
	t.To.Undeclared, t.To.Copies = l.undeclared, l.copies
	in.edited = slices.DeleteFunc(t.left.editedInputs(l.undeclared), func(p string) bool {
		_, isWritten := t.future[p]
		isNoLongerLoaded := l.undeclared[p] == "" && l.copies[p].Type == ""
		return isWritten || isNoLongerLoaded
	})
	if in.foreign, err = in.findForeign(l.undeclared, l.ComposeFiles, t.left, t.From, len(t.args.files) == 0); err != nil {
		return err
	}
	for _, f := range in.foreign {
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
		if t.approved != nil && !slices.Contains(t.approved.inputs.foreign, f) {
			return fmt.Errorf("load %s, which the plan did not name: %w", name, replace.ErrMoved)
		}
		t.NeedsReview = port.JoinReasons(t.NeedsReview, fact)
	}
	return nil
}
