package containers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
)

// Enact removes and makes networks. golem's containers move from an old network to the new one.
func (n networks) Enact(ctx context.Context, w *port.World, _ port.Store, c networkChange) error {
	e, name := splitResource(w, c.Resource)
	if c.Undo {
		if err := e.removeEmptyFile(name); err != nil {
			return err
		}
	}
	now, err := n.Look(ctx, w, c.Resource)
	if err != nil {
		return err
	}
	if now.Make != "" && now.Make == c.From.Make && c.From.Make != c.To.Make {
		if err := e.removeNetwork(ctx, name, c.To.There()); err != nil {
			return err
		}
		now = networkState{}
	}
	switch {
	case !c.To.There():
		return nil
	case now.There() && now.ID != c.To.ID && (now.Make == "" || now.Make != c.To.Make):
		return fmt.Errorf("make the network %s: %w: somebody made one of that name", name, swap.ErrMoved)
	case !now.There() && c.To.Make == "":
		return &port.GoneError{What: "restore the network " + name}
	case !now.There():
		if err := e.createNetwork(ctx, c.GlyphOf(), c.To.Make); err != nil {
			return err
		}
	}
	return e.reconnect(ctx, name)
}

// removeEmptyFile removes the file of a podman network if it has no bytes. podman does not sync a new one, so a power cut
// can leave it so, and podman cannot remove a network that it cannot read.
func (e engine) removeEmptyFile(name string) error {
	if e.name != "podman" {
		return nil
	}
	for _, file := range []string{"/etc/containers/networks/" + name + ".json", "/etc/cni/net.d/" + name + ".conflist"} {
		real := filepath.Join(e.w.Host.Root, file)
		if info, err := os.Lstat(real); err != nil || !info.Mode().IsRegular() || info.Size() > 0 {
			continue
		}
		if err := e.w.Host.MayChange("remove", file); err != nil {
			return err
		}
		if err := os.Remove(real); err != nil {
			return host.Wrap(swap.WithoutPath(err), "remove", file)
		}
	}
	return nil
}

// removeNetwork removes a network. If a new one replaces it, golem's containers are taken off it first.
func (e engine) removeNetwork(ctx context.Context, name string, replaced bool) error {
	if replaced {
		ends, err := e.endpoints(ctx, name)
		if err != nil {
			return err
		}
		if others := strangers(ends); others != "" {
			return fmt.Errorf("remove the network %s: %w: %s is on it", name, swap.ErrMoved, others)
		}
		for _, end := range ends {
			if err := e.do(ctx, "take the container "+end.Name+" off the network "+name, "network", "disconnect", name, end.ID); err != nil {
				return err
			}
		}
	}
	n, err := e.network(ctx, name)
	if err != nil {
		return err
	}
	if err := e.do(ctx, "remove the network "+name, "network", "rm", name); err != nil || n == nil || n.Interface == "" {
		return err
	}
	return e.removeInterface(ctx, n)
}

// removeInterface removes the host's interface on a network that is gone. It is still there if the engine was
// killed while it started a container, and then nobody else can have its addresses.
func (e engine) removeInterface(ctx context.Context, n *network) error {
	if _, err := os.Stat(filepath.Join(e.w.Host.Root, "sys/class/net", n.Interface, "bridge")); err != nil {
		return nil // it went with its last container, or the engine did not make it
	}
	_, err := e.w.Host.Do(ctx, host.Command{Argv: []string{"ip", "link", "delete", "dev", n.Interface}, Changes: true, Timeout: e.w.Timeout})
	if err != nil && !errors.Is(err, exec.ErrNotFound) { // without the tool, it stays
		return fmt.Errorf("remove what the network %s left: %w", n.Name, err)
	}
	return nil
}

func (e engine) createNetwork(ctx context.Context, g *scrolls.Glyph, mark string) error {
	a := g.Attrs
	args := append([]string{"network", "create"}, labelArgs(g, NetworkKind.CID(g), mark)...)
	for _, attr := range []string{"driver", "subnet", "gateway"} {
		if value := port.Str(a, attr); value != "" {
			args = append(args, "--"+attr+"="+value)
		}
	}
	if port.IsTrue(g, "internal") {
		args = append(args, "--internal")
	}
	args = append(args, pairs("--label=", port.Object(a, "labels"))...)
	args = append(args, pairs("--opt=", driverOptions(g))...)
	if _, err := e.change(ctx, port.Secret(g), append(args, port.Str(a, "name"))...); err != nil {
		return fmt.Errorf("make the network %s: %w", port.Str(a, "name"), err)
	}
	return nil
}
