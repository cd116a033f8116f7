package fleet

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// A Commit is a commit that the local clone has.
type Commit struct {
	ID  string
	Top string // the clone's top directory, with links resolved
}

// FindCommit resolves a revision's name in the clone that contains dir.
func FindCommit(ctx context.Context, dir, name string) (c Commit, err error) {
	if c.Top, err = runGit(ctx, dir, "rev-parse", "--show-toplevel"); err != nil {
		return c, phrases.WithHint(fmt.Sprintf("find the commit %q: %s", name, gitErrorText(err)), "the scroll must be in a git clone")
	}
	if c.ID, err = runGit(ctx, dir, "rev-parse", "--verify", "--end-of-options", name+"^{commit}"); err != nil {
		return c, phrases.WithHint(fmt.Sprintf("find the commit %q: %s has no such commit", name, c.Top),
			"git log lists the commits; a shallow clone needs git fetch --unshallow")
	}
	return c, nil
}

// Export writes the commit's files below the empty directory temp, and returns their top directory. The clone is not changed.
func (c Commit) Export(ctx context.Context, temp string) (string, error) {
	const timeout = 10 * time.Minute
	top := filepath.Join(temp, "files", filepath.Base(c.Top))
	git := []string{"git", "-c", "core.fsmonitor=", "-c", "core.hooksPath=/dev/null", "-c", "core.splitIndex=false", "-C", c.Top}
	for _, args := range [][]string{{"read-tree", c.ID}, {"checkout-index", "--all", "--prefix=" + top + "/"}} {
		_, err := runLocal(ctx, host.Command{
			Argv: append(git, args...), Env: []string{"GIT_INDEX_FILE=" + filepath.Join(temp, "index")},
			Unset: []string{"GIT_DIR", "GIT_WORK_TREE"}, Timeout: timeout,
		})
		if err != nil {
			return "", fmt.Errorf("read the files of the commit %.8s: %s", c.ID, gitErrorText(err))
		}
	}
	return top, nil
}
