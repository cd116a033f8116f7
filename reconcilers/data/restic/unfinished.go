package restic

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// unfinishedPacks matches the name under which restic writes a pack to a local repository, before it renames the file.
var unfinishedPacks = "data/*/" + strings.Repeat("[0-9a-f]", 64) + "-tmp-*"

// removeUnfinishedPacks deletes the packs that a killed restic has left in a local repository. restic's prune never does, and
// golem kills restic just when the disk is full. The packs stay if any restic has a lock, since that one may be writing them.
func (c *Client) removeUnfinishedPacks(ctx context.Context) error {
	if c.Directory == "" {
		return nil
	}
	repository, err := os.OpenRoot(c.Directory)
	if err != nil {
		return fmt.Errorf("look for unfinished packs: %w", err)
	}
	defer repository.Close()
	packs, err := fs.Glob(repository.FS(), unfinishedPacks) // before the locks, so that a later writer's packs are not among them
	if err != nil || len(packs) == 0 {
		return err
	}
	if isLocked, err := c.hasLiveLock(ctx); err != nil || isLocked {
		return err
	}
	for _, pack := range packs {
		if err := repository.Remove(pack); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("delete an unfinished pack in %s: %w", c.Directory, err)
		}
	}
	return nil
}

// hasLiveLock removes the stale locks, and reports whether another one is left. It needs no room in the repository.
func (c *Client) hasLiveLock(ctx context.Context) (bool, error) {
	if err := c.quietly(ctx, "unlock"); err != nil {
		return false, err
	}
	out, err := c.run(ctx, call{args: []string{"--quiet", "--no-lock", "list", "locks"}, isQuick: true})
	return len(bytes.TrimSpace(out.Stdout)) > 0, err
}
