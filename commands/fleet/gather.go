package fleet

import (
	"bytes"
	"context"
	"io"
)

// PrintPerHost builds each host's output locally, and prints it as Forward does. The read callback queries a host; if
// it succeeds, the write callback formats its result. Hosts are processed concurrently.
func PrintPerHost[T any](ctx context.Context, f *Fleet, read func(*Host, RemoteSource) (T, error), write func(io.Writer, *Host, T) error) (int, error) {
	f.LoadScroll = nil // so each host has one target, and read takes all its scrolls
	defer f.setUp()()
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		var answer T
		t.err = f.withRemote(ctx, t, func(r RemoteSource) (err error) {
			answer, err = read(t.Host, r)
			return err
		})
		if t.err == nil {
			var out bytes.Buffer
			t.err = write(&out, t.Host, answer)
			t.firstOutcome = &Outcome{Stdout: out.Bytes()}
		}
	})
	return f.printHostResults(ctx)
}
