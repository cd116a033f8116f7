package dpkg

import (
	"context"
	"io"
	"time"

	"golem/reconcilers/host"
)

// WriteTar writes the contents of a .deb file as a tar archive.
func WriteTar(ctx context.Context, h *host.Host, deb string, to io.Writer) error {
	_, err := h.Do(ctx, host.Command{Argv: []string{"dpkg-deb", "--fsys-tarfile", deb}, Sink: to, Timeout: time.Minute})
	return err
}
