package restic

import (
	"context"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
)

// restic waits for ever if a server keeps its connection open and says nothing. So during a transfer, golem asks the server
// for the repository's configuration now and then.
const (
	probeEvery = 2 * time.Minute
	// maxSilentProbes gives a server a quarter of an hour to return, as restic does after an error.
	maxSilentProbes = 4
)

const noAnswer = "the repository's server does not answer"

// runWatched is runOnce, but it ends a transfer if the server stops answering, or if a local repository is about to fill its disk.
func (c *Client) runWatched(ctx context.Context, one call) (out host.Output, err error) {
	work := func(ctx context.Context) (err error) {
		out, err = c.runOnce(ctx, one)
		return err
	}
	switch {
	case c.Directory != "" && one.addsData:
		err = room.MarginFor(c.Directory).Watch(ctx, c.Directory, work)
	case c.Directory != "", one.isQuick:
		err = work(ctx)
	default:
		err = c.whileServerAnswers(ctx, work)
	}
	return out, err
}

func (c *Client) whileServerAnswers(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var prober sync.WaitGroup
	silent := 0
	prober.Go(func() {
		defer cancel()
		for silent < maxSilentProbes && c.Host.Wait(ctx, probeEvery) == nil {
			if _, err := c.runOnce(ctx, call{args: []string{"--no-lock", "cat", "config"}, isQuick: true}); says(err, noAnswer) {
				silent++
			} else {
				silent = 0
			}
		}
	})
	err := work(ctx)
	cancel()
	prober.Wait()
	if err != nil && silent == maxSilentProbes {
		return &Error{Code: -1, Lines: []string{noAnswer}}
	}
	return err
}
