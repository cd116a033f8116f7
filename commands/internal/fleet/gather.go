package fleet

import (
	"bytes"
	"context"
	"io"
)

// PrintPerHost calls read, which may query the host, and then, on success, write. Both run locally, concurrently for
// different hosts. The written output is printed as in Forward.
func PrintPerHost[T any](ctx context.Context, f *Fleet, read func(*Host, RemoteSource) (T, error), write func(io.Writer, *Host, T) error) (int, error) {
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
