package lsp

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golem/internal/bounded"
	"golem/scrolls"

	"github.com/creachadair/jrpc2"
	"github.com/creachadair/jrpc2/channel"
	"github.com/creachadair/jrpc2/handler"
)

// A connection carries LSP messages to and from an editor. Close unblocks Recv even if the editor keeps its end open.
type connection struct {
	channel.Channel
	in       *io.PipeReader
	buffered *bufio.Reader // reads in
}

// connect returns a connection to an editor. It reads the input through a pipe, because Close can interrupt a read from
// a pipe, but not from standard input.
func connect(in io.Reader, out io.WriteCloser) *connection {
	r, w := io.Pipe()
	go func() {
		_, err := io.Copy(w, in)
		_ = w.CloseWithError(err) // CloseWithError always returns nil
	}()
	return &connection{channel.LSP(r, out), r, bufio.NewReader(r)}
}

// maxMessage and maxHeaderLine limit what an editor may send. A message has a whole file, with JSON's escapes.
const (
	maxMessage    = 2 * scrolls.MaxSourceFile
	maxHeaderLine = 1 << 20
)

// Recv replaces that of jrpc2, which allocates any length that a header announces.
func (c *connection) Recv() ([]byte, error) {
	length, err := c.readHeader()
	if err != nil {
		return nil, err
	}
	if length > maxMessage {
		return nil, fmt.Errorf("read the editor's message: %w", bounded.TooLargeError(maxMessage))
	}
	message := make([]byte, length)
	_, err = io.ReadFull(c.buffered, message)
	return message, err
}

// readHeader returns the length of the next message. It accepts any Content-Type: LSP allows only JSON in UTF-8, but
// editors spell that in several ways.
func (c *connection) readHeader() (length uint64, _ error) {
	var announced string
	for {
		line, err := bounded.ReadLine(c.buffered, maxHeaderLine)
		if errors.Is(err, bounded.TooLargeError(maxHeaderLine)) {
			return 0, fmt.Errorf("read the header of the editor's message: %w", err)
		} else if err != nil && line == "" {
			return 0, err
		}
		name, value, isField := strings.Cut(line, ":")
		if !isField {
			if length, err = strconv.ParseUint(announced, 10, 64); err != nil || strings.TrimSpace(line) != "" {
				return 0, errors.New("read the editor's message: it has no header with a Content-Length")
			}
			return length, nil
		}
		if strings.EqualFold(name, "Content-Length") {
			announced = strings.TrimSpace(value)
		}
	}
}

// Close implements channel.Channel.
func (c *connection) Close() error { return errors.Join(c.in.Close(), c.Channel.Close()) }

// handlers returns the LSP method handlers. After "shutdown", every method except "exit" returns an error.
func (e *server) handlers() handler.Map {
	all := handler.Map{
		"initialize":  handler.New(e.initialize),
		"initialized": func(context.Context, *jrpc2.Request) (any, error) { return nil, nil },
		"shutdown": func(context.Context, *jrpc2.Request) (any, error) {
			e.isShutDown = true
			return nil, nil
		},
		"textDocument/didOpen":    handler.New(e.didOpen),
		"textDocument/didChange":  handler.New(e.didChange),
		"textDocument/didSave":    handler.New(e.didSave),
		"textDocument/didClose":   handler.New(e.didClose),
		"textDocument/completion": handler.New(e.complete),
		"textDocument/definition": handler.New(e.definition),
		"textDocument/formatting": handler.New(e.format),
		"textDocument/hover":      handler.New(e.hover),
	}
	for name, answer := range all {
		all[name] = func(ctx context.Context, r *jrpc2.Request) (any, error) {
			if e.isShutDown {
				return nil, jrpc2.Errorf(jrpc2.InvalidRequest, "the server is shut down")
			}
			return answer(ctx, r)
		}
	}
	all["exit"] = func(ctx context.Context, _ *jrpc2.Request) (any, error) {
		go jrpc2.ServerFromContext(ctx).Stop()
		return nil, nil
	}
	return all
}
