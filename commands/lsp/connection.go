package lsp

import (
	"context"
	"errors"
	"io"

	"github.com/creachadair/jrpc2"
	"github.com/creachadair/jrpc2/channel"
	"github.com/creachadair/jrpc2/handler"
)

// A connection carries LSP messages to and from an editor. Close unblocks Recv even if the editor keeps its end open.
type connection struct {
	channel.Channel
	in *io.PipeReader
}

// connect returns a connection to an editor. It reads the input through a pipe, because Close can interrupt a read from
// a pipe, but not from standard input.
func connect(in io.Reader, out io.WriteCloser) *connection {
	r, w := io.Pipe()
	go func() {
		_, err := io.Copy(w, in)
		_ = w.CloseWithError(err) // CloseWithError always returns nil
	}()
	return &connection{channel.LSP(r, out), r}
}

// Recv accepts any Content-Type. LSP allows only JSON in UTF-8, but editors spell that in several ways.
func (c *connection) Recv() ([]byte, error) {
	message, err := c.Channel.Recv()
	if _, ok := errors.AsType[*channel.ContentTypeMismatchError](err); ok {
		return message, nil
	}
	return message, err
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
