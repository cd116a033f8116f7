package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// This file forwards standard input to the remote command. The remote golem requests each chunk, so a command that
// reads slowly, or not at all, does not block other frames.

// inputWindow is the maximum number of chunks in flight.
const inputWindow = 16

// sendInput sends one chunk of input for each request on the wanted channel, and an empty chunk at EOF. A read from a
// pipe cannot be cancelled, so sendInput may outlive the remote command.
func (c *conn) sendInput(in io.Reader, wanted <-chan struct{}) {
	chunk, began := make([]byte, chunkSize), false
	for range wanted {
		n, err := in.Read(chunk)
		if n == 0 && began && !errors.Is(err, io.EOF) { // a failed first read counts as EOF: nohup makes stdin unreadable
			c.abort(fmt.Errorf("read standard input: %w", err))
			return
		}
		if began = true; c.send(frameInput, chunk[:n]) != nil || n == 0 { // runRemote reports a lost connection
			return
		}
	}
}

// openInput sets j.Input to a pipe that carries the forwarded standard input.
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
		_, _ = r.Close(), w.Close() // unblocks a pending write
		<-done
	}, nil
}

// copyInput writes the arriving chunks of standard input to w. If the connection ends between the first chunk and EOF,
// it interrupts the command, so that a truncated script is not taken for a complete one.
func (s *server) copyInput(ctx context.Context, w io.Writer) {
	for range inputWindow {
		s.out.enqueue(frame{kind: frameInputRequest})
	}
	for began := false; ; began = true {
		var chunk []byte
		select {
		case <-ctx.Done():
			return
		case chunk = <-s.input:
		case <-s.disconnected:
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
		s.out.enqueue(frame{kind: frameInputRequest})
	}
}
