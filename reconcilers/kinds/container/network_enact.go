package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Enact creates, removes or replaces a network. golem's containers are reconnected to a replacement.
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
	isTarget := now.ID == c.To.ID || (now.Make != "" && now.Make == c.To.Make)
	switch {
	case !c.To.There():
		return nil
	case now.There() && !isTarget:
		return fmt.Errorf("make the network %s: %w: somebody made one of that name", name, replace.ErrMoved)
	case !now.There() && c.To.Make == "":
		return &port.GoneError{What: "restore the network " + name}
	case !now.There():
		if err := e.createNetwork(ctx, c.GlyphOf(), c.To.Make); err != nil {
			return err
		}
	}
	return e.reconnect(ctx, name)
}

// removeEmptyFile deletes a podman network's configuration file if it is empty. podman does not sync a new file, so a
// power cut can leave it empty, and podman cannot remove a network whose file it cannot parse.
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
			return host.Wrap(replace.WithoutPath(err), "remove", file)
		}
	}
	return nil
}

// removeNetwork removes a network. If the network is being replaced, it disconnects golem's containers first.
func (e engine) removeNetwork(ctx context.Context, name string, replaced bool) error {
	if replaced {
		ends, err := e.endpoints(ctx, name)
		if err != nil {
			return err
		}
		if others := strangers(ends); others != "" {
			return fmt.Errorf("remove the network %s: %w: %s is on it", name, replace.ErrMoved, others)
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

// removeInterface deletes the bridge of a removed network. The bridge survives if the engine was killed while it started
// a container, and would block the subnet.
func (e engine) removeInterface(ctx context.Context, n *network) error {
	if _, err := os.Stat(filepath.Join(e.w.Host.Root, "sys/class/net", n.Interface, "bridge")); err != nil {
		return nil // the bridge was removed with the last container, or the interface is not a bridge
	}
	_, err := e.w.Host.Do(ctx, host.Command{Argv: []string{"ip", "link", "delete", "dev", n.Interface}, Changes: true, Timeout: e.w.Timeout})
	if err != nil && !errors.Is(err, exec.ErrNotFound) { // if ip is not installed, the bridge stays
		return fmt.Errorf("remove what the network %s left: %w", n.Name, err)
	}
	return nil
}

func (e engine) createNetwork(ctx context.Context, g *scrolls.Glyph, mark string) error {
	args := networkArgumentsOf(g.Attrs)
	argv := append([]string{"network", "create"}, labelArgs(g, NetworkKind.CID(g), mark)...)
	if args.driver != "" {
		argv = append(argv, "--driver="+args.driver)
	}
	if args.subnet != "" {
		argv = append(argv, "--subnet="+args.subnet)
	}
	if args.gateway != "" {
		argv = append(argv, "--gateway="+args.gateway)
	}
	if args.internal {
		argv = append(argv, "--internal")
	}
	argv = append(argv, pairs("--label=", args.labels)...)
	argv = append(argv, pairs("--opt=", args.driverOptions())...)
	if _, err := e.change(ctx, port.Secret(g), append(argv, args.name)...); err != nil {
		return fmt.Errorf("make the network %s: %w", args.name, err)
	}
	return nil
}
