package hostscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
	"time"

	"golem/internal/phrases"
)

// This file reads the input of golem exec. golem reads all of it before the first login, so that no host gets half an input
// from a slow pipe, or an input that turns out too large.

const (
	maxInputMiB = 64
	// inputPatience is how long a pipe may stay silent before its first byte.
	inputPatience = 10 * time.Second
)

// An inputReader reads a standard input that is not a terminal.
type inputReader struct {
	source       io.Reader
	waitsForever bool         // --wait-for-input
	notify       func(string) // tells the user that golem still reads

	hasBegun atomic.Bool // a byte has arrived
}

// Read reads from r.source, and records that the input has begun.
func (r *inputReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	if n > 0 {
		r.hasBegun.Store(true)
	}
	return n, err
}

// readAll returns the whole input. It refuses a pipe that stays silent: that may be a slow program, whose output must not be
// dropped, or a CI job's idle input, which never ends. A read cannot be cancelled, so it may outlive the call.
func (r *inputReader) readAll(ctx context.Context) ([]byte, error) {
	type result struct {
		data []byte
		err  error
	}
	done := make(chan result, 1)
	go func() {
		data, err := r.readToEnd()
		done <- result{data, err}
	}()
	for timeUp := time.After(inputPatience); ; {
		select {
		case got := <-done:
			return got.data, got.err
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-timeUp:
			if !r.hasBegun.Load() && !r.waitsForever {
				return nil, phrases.WithHint(fmt.Sprintf("read standard input: it is open, but nothing has arrived in %s", inputPatience),
					"if the command needs no input, add </dev/null; to wait for a slow program, add --wait-for-input")
			}
			r.notify("still reading standard input; the command starts when that has ended")
		}
	}
}

func (r *inputReader) readToEnd() ([]byte, error) {
	const maxBytes = maxInputMiB << 20
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	switch {
	case len(data) == 0 && errors.Is(err, syscall.EBADF): // nohup makes the input unreadable
		return nil, nil
	case err != nil:
		return nil, phrases.WrapWithHint(fmt.Errorf("read standard input: %w", err), "give the command a file, a pipe, or </dev/null")
	case len(data) > maxBytes:
		return nil, phrases.WithHint(fmt.Sprintf("read standard input: it has more than %d MiB", maxInputMiB),
			"send it to one host at a time with --raw, which has no limit, or declare it as a file in a scroll")
	}
	return data, nil
}
