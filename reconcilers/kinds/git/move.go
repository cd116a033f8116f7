package git

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
)

// markerFile exists in .git while golem switches commits. If a later run finds it, the partial changes are golem's and
// not the user's.
const markerFile = "golem-move"

// A moveMarker is the content of markerFile, from which an interrupted switch of commits is reverted.
type moveMarker struct {
	// Head and Config are copies of .git/HEAD and .git/config, which a power cut can leave empty.
	Head   host.Bytes `json:"head"`
	Config host.Bytes `json:"config"`
	// From and To are the old and the new commit. They stay empty until git is about to change the work tree, when no
	// local file can be overwritten any more.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

// isSameRepository reports whether git has nothing to do to bring a checkout to a target state.
func isSameRepository(now, to Checkout) bool {
	sameSource := now.Source == to.Source && now.PrivateLogin == to.PrivateLogin
	sameHead := now.Commit == to.Commit && now.Branch == to.Branch
	return sameSource && sameHead && to.Tag == "" && maps.Equal(now.astray(), to.astray())
}

// move switches a checkout to another commit or source. It fails if that would overwrite local files, except in an
// undo, which backs them up.
func (e editor) move(ctx context.Context, now, to Checkout, undo bool) error {
	newSource := now.Source != to.Source || now.PrivateLogin != to.PrivateLogin
	newHead := now.Commit != to.Commit || now.Branch != to.Branch
	if isSameRepository(now, to) {
		return nil
	}
	if blocked, err := e.checkIdle(now.Commit, to.Commit); err != nil {
		return err
	} else if blocked != nil && newHead {
		return blocked
	}
	e.runner = e.with("core.fsync=all")
	err := e.writeMarker(ctx, "", "")
	if err == nil && newSource {
		err = e.setSource(ctx, to)
	}
	if err == nil && to.Tag != "" {
		err = host.Wrap(e.fetch(ctx, to), "fetch the tag", to.Tag)
	}
	if err == nil && newHead {
		err = e.moveHead(ctx, now.Commit, to, undo)
	}
	if err == nil {
		err = e.followSubmodules(ctx, to, undo)
	}
	if err != nil {
		return errors.Join(err, e.recoverMove(ctx))
	}
	return e.removeMarker()
}

func (e editor) moveHead(ctx context.Context, from string, to Checkout, undo bool) error {
	commit, args, err := e.destination(ctx, to)
	if err == nil && commit == "" {
		if err := e.fetch(ctx, to); err != nil {
			return fmt.Errorf("fetch commit %s: %w", short(to.Commit), err)
		}
		commit, args, err = e.destination(ctx, to)
	}
	if err != nil {
		return err
	}
	t, err := e.worktree(ctx)
	if err != nil {
		return err
	}
	deltas, err := e.deltas(ctx, from, commit)
	if err != nil {
		return err
	}
	files, err := e.obstacles(t, deltas)
	if err != nil {
		return err
	}
	if len(files) > 0 && !undo {
		return e.inTheWay(from, commit, files)
	}
	if err := e.saveHead(ctx, from); err != nil {
		return err
	}
	if err := e.sync(e.commonDir); err != nil { // recovery from a power cut needs the old and the new commit on disk
		return err
	}
	if err := e.writeMarker(ctx, from, commit); err != nil {
		return err
	}
	if len(files) > 0 {
		if err := e.reset(ctx, deltas); err != nil {
			return err
		}
	}
	return e.switchTree(ctx, commit, args, deltas, undo)
}

// switchTree checks out a commit, after removing the submodules that the commit no longer has.
func (e editor) switchTree(ctx context.Context, commit string, args []string, deltas []delta, undo bool) error {
	before, err := e.submodules(ctx)
	if err != nil {
		return err
	}
	if err := e.dropSubmodules(ctx, before, deltas, undo); err != nil {
		return err
	}
	if err := e.checkOut(ctx, commit, args); err != nil {
		return err
	}
	return e.syncSubmodules(ctx, before)
}

// destination resolves a target state to a commit, and to the arguments for `git checkout`. The commit is "" if it is
// not yet fetched.
func (r runner) destination(ctx context.Context, to Checkout) (commit string, args []string, err error) {
	args = []string{"--detach", to.Commit}
	if to.Branch != "" {
		if commit, err = r.commit(ctx, "refs/heads/"+to.Branch); err != nil || commit != "" {
			return commit, []string{to.Branch}, err
		}
		args = []string{"-b", to.Branch, to.Commit}
	}
	commit, err = r.commit(ctx, to.Commit)
	return commit, args, err
}

func (e editor) checkOut(ctx context.Context, commit string, args []string) error {
	err := e.do(ctx, slices.Concat([]string{"checkout", "--quiet", "--no-overwrite-ignore"}, args, []string{"--"})...)
	if err != nil {
		return fmt.Errorf("check out %s: %w", short(commit), err)
	}
	return nil
}

// saveHead creates a branch for a local commit that is only reachable from HEAD, so that it is not lost.
func (e editor) saveHead(ctx context.Context, head string) error {
	made, err := e.madeHere(ctx)
	if err != nil || !slices.Contains(made, head) {
		return err
	}
	if own, err := e.ownCommit(ctx, []string{head}, "--branches"); err != nil || own == "" {
		return err
	}
	return e.do(ctx, "branch", "golem-saved-"+short(head), head)
}

func (e editor) writeMarker(ctx context.Context, from, to string) error {
	head, err := e.read(e.gitDir + "/HEAD")
	if err != nil {
		return err
	}
	config, err := e.read(e.commonDir + "/config")
	if err != nil {
		return err
	}
	return e.write(ctx, e.gitDir+"/"+markerFile, string(host.Encode(moveMarker{host.Bytes(head), host.Bytes(config), from, to})))
}

// removeMarker syncs the checkout to disk, and then removes markerFile.
func (e editor) removeMarker() error {
	for _, dir := range []string{e.dir, e.gitDir} {
		if err := e.sync(dir); err != nil {
			return err
		}
	}
	if err := e.removeAll(e.gitDir + "/" + markerFile); err != nil {
		return err
	}
	return e.sync(e.gitDir)
}

// recoverMove reverts an interrupted switch of commits, if markerFile exists.
func (e editor) recoverMove(ctx context.Context) error {
	if err := e.removeAll(e.gitDir + "/" + replace.TempPrefix + markerFile); err != nil {
		return err
	}
	text, err := e.read(e.gitDir + "/" + markerFile)
	if err != nil || text == "" {
		return err
	}
	var marker moveMarker
	if err := json.Unmarshal([]byte(text), &marker); err != nil {
		return host.Wrap(err, "read", e.gitDir+"/"+markerFile)
	}
	if err := e.repairGitDir(ctx, marker); err != nil {
		return err
	}
	head, err := e.commit(ctx, "HEAD")
	if err != nil {
		return err
	}
	if marker.To != "" && (head == marker.From || head == marker.To) { // otherwise somebody has checked out another commit since
		if err := e.rewind(ctx, marker); err != nil {
			return err
		}
	}
	return e.removeMarker()
}

// repairGitDir removes the lock files of a killed git, and repairs the files that a power cut left empty.
func (e editor) repairGitDir(ctx context.Context, marker moveMarker) error {
	for _, top := range slices.Compact([]string{e.gitDir, e.commonDir}) {
		err := host.Walk(e.w, top, func(path string, n host.Node) error {
			name, locked := strings.CutSuffix(strings.TrimPrefix(path, top+"/"), ".lock")
			if name == "modules" || name == "worktrees" {
				return fs.SkipDir
			}
			name, temp := strings.CutPrefix(name, replace.TempPrefix)
			isLooseObject := strings.HasPrefix(name, "objects/") && filepath.Ext(name) == ""
			torn := n.Size == 0 && (strings.HasPrefix(name, "refs/") || isLooseObject)
			isLeftover := locked || temp || torn
			if n.Type == host.File && bookkeeping().MatchString(name) && isLeftover {
				return e.removeAll(path)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for path, was := range map[string]host.Bytes{e.gitDir + "/HEAD": marker.Head, e.commonDir + "/config": marker.Config} {
		text, err := e.read(path)
		if err == nil && strings.Trim(text, "\x00") == "" && was != "" {
			err = e.write(ctx, path, string(was))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rewind resets HEAD, and the paths that differ between the two commits, to the old commit. It leaves all other paths alone.
func (e editor) rewind(ctx context.Context, marker moveMarker) error {
	hasIndex, err := e.exists(e.gitDir + "/index")
	if err != nil {
		return err
	}
	if !hasIndex || exitCode(e.checkIndex(ctx)) > 0 {
		if err := e.removeAll(e.gitDir + "/index"); err != nil {
			return err
		}
		if err := e.do(ctx, "read-tree", marker.From); err != nil {
			return err
		}
	}
	deltas, err := e.deltas(ctx, marker.From, marker.To)
	if err != nil {
		return err
	}
	if err := e.reset(ctx, deltas); err != nil {
		return err
	}
	return e.write(ctx, e.gitDir+"/HEAD", string(marker.Head))
}

// reset restores the given paths from the old commit, in the index and the work tree. It first backs up each file that
// matches neither the old nor the new commit.
func (e editor) reset(ctx context.Context, deltas []delta) error {
	var index, files strings.Builder
	for _, d := range deltas {
		if err := e.clear(d); err != nil {
			return err
		}
	}
	for _, d := range deltas {
		fmt.Fprintf(&index, "%s %s\t%s\x00", d.from.mode, d.from.id, e.relative(d.path))
		if !d.from.isFile() {
			continue
		}
		files.WriteString(e.relative(d.path) + "\x00")
		if err := e.displace(d.path); err != nil { // a directory with somebody's files
			return err
		}
	}
	if err := e.reading(index.String()).do(ctx, "update-index", "-z", "--replace", "--index-info"); err != nil {
		return err
	}
	return e.reading(files.String()).do(ctx, "checkout-index", "--index", "-z", "--stdin")
}

// clear removes the file at d.path, with a backup if it has local changes. If the old commit lacks the file, clear also
// removes its empty parent directories.
func (e editor) clear(d delta) error {
	n, err := e.w.Lstat(d.path)
	if err != nil || n.Type == host.Dir {
		return err
	}
	known := n.Size == 0
	for _, side := range []entry{d.from, d.to} {
		same, err := e.holds(d.path, side)
		if err != nil {
			return err
		}
		known = known || same
	}
	if known {
		err = e.removeAll(d.path)
	} else {
		err = e.displace(d.path)
	}
	for dir := filepath.Dir(d.path); err == nil && dir != e.dir && d.from.mode == modeAbsent; dir = filepath.Dir(dir) {
		err = e.removeEmpty(dir)
	}
	return err
}
