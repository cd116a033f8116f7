package dpkg

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/system/filelock"
)

// Lock takes the locks that apt and dpkg take.
func Lock(ctx context.Context, h *host.Host) (unlock func(), err error) {
	return filelock.Files{Dir: Dir, Names: []string{"lock-frontend", "lock"}, Mode: 0o640, Holders: "apt or dpkg"}.Lock(ctx, h)
}
