package fleet

import (
	"bytes"
	"context"
	"io"
)

// Gather works out an answer for each host on this machine, and shows the answers as Pass does. read may ask the host. write gets
// only answers whose connection held. Calls for several hosts come side by side.
func Gather[T any](ctx context.Context, f *Fleet, read func(*Host, Remote) (T, error), write func(io.Writer, *Host, T) error) (int, error) {
	defer f.begin()()
	f.each(ctx, f.parts, nil, func(p *part) {
		var answer T
		p.err = f.visit(ctx, p, func(r Remote) (err error) {
			answer, err = read(p.Host, r)
			return err
		})
		if p.err == nil {
			var out bytes.Buffer
			p.err = write(&out, p.Host, answer)
			p.first = &Outcome{Stdout: out.Bytes()}
		}
	})
	return f.showPassed(ctx)
}
