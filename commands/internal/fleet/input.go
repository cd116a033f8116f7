package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// A command that reads standard input gets this machine's. The far end asks for each chunk, so a command that reads
// slowly, or not at all, holds up no other frame.

// inputWindow is how many chunks may be on their way.
const inputWindow = 16

// sendInput sends a chunk of in for each value of wanted, and an empty one at its end. Nothing can end a read from a
// pipe, so it may be left behind.
func (c *conn) sendInput(in io.Reader, wanted <-chan struct{}) {
	chunk, began := make([]byte, chunkSize), false
	for range wanted {
		n, err := in.Read(chunk)
		if n == 0 && began && !errors.Is(err, io.EOF) { // nohup gives an input that cannot be read at all
			c.abort(fmt.Errorf("read standard input: %w", err))
			return
		}
		if began = true; c.send(frameInput, chunk[:n]) != nil || n == 0 { // the order notices a lost connection
			return
		}
	}
}

// openInput gives the job a pipe with the other machine's standard input.
func (j *Job) openInput(ctx context.Context) (end func(), err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("open the command's input: %w", err)
	}
	j.Input = r
	ctx, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer w.Close()
		j.server.copyInput(ctx, w)
	}()
	return func() {
		stop()
		_, _ = r.Close(), w.Close() // which ends a write that waits
		<-done
	}, nil
}

// copyInput writes the chunks that arrive. If the connection ends in the middle, it interrupts the command: half a
// script must not count as a whole one.
func (s *server) copyInput(ctx context.Context, w io.Writer) {
	for range inputWindow {
		s.out.put(frame{kind: frameWant})
	}
	for began := false; ; began = true {
		var chunk []byte
		select {
		case <-ctx.Done():
			return
		case chunk = <-s.input:
		case <-s.gone:
			if len(s.input) > 0 {
				chunk = <-s.input
			} else if began {
				s.interrupt()
			}
		}
		if len(chunk) == 0 {
			return
		}
		if _, err := w.Write(chunk); err != nil {
			return // the command has ended
		}
		s.out.put(frame{kind: frameWant})
	}
}
