package container

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An image is the reference to pass to the engine's "create", and the id that it resolves to.
type image struct{ name, id string }

// prepare pulls the image and checks that the ports are free. Both can fail, so it runs before any container is stopped.
func (o *operation) prepare(ctx context.Context) (from image, err error) {
	name, body := containerArgumentsOf(o.glyph.Attrs).image, imageBody{}
	for _, change := range o.Step.Ledger {
		if change.Sort == imageSort && change.Resource == o.e.name+":"+name && change.After != nil {
			if body, err = readBody(change.After); err != nil {
				return from, err
			}
		}
	}
	from = image{name: o.To.Image, id: o.To.Image}
	isByID, err := o.e.needsID(ctx, name, o.To.Image)
	if err == nil && !isByID {
		from.name, from.id, err = o.e.pull(ctx, name, body.Taken)
	}
	if err != nil || o.Reverse || !o.To.Running {
		return from, err
	}
	if busy := busyPorts(o.w.Host, o.glyph, byName(o.all, o.name)); len(busy) > 0 {
		return from, &portError{container: o.name, port: busy[0]}
	}
	return from, nil
}

// create creates the container without starting it.
func (o *operation) create(ctx context.Context, from image) (*container, error) {
	g := o.glyph
	args := containerArgumentsOf(g.Attrs)
	made := *g
	made.Attrs = port.Without(g.Attrs, "state") // the label's hash omits running or stopped, because that can change later and a label cannot
	argv := append([]string{"create", "--name=" + o.name, "--pull=never"}, labelArgs(g, Kind.CID(&made), o.To.Make)...)
	argv = append(argv, "--label="+labelImage+"="+from.id)
	argv = append(argv, pairs("--label=", args.labels)...)
	if args.restart != "" {
		argv = append(argv, "--restart="+args.restart)
	}
	for _, p := range args.ports {
		argv = append(argv, "--publish="+p)
	}
	inherited, err := o.volumeMounts(ctx, from.id)
	if err != nil {
		return nil, err
	}
	for _, m := range slices.Concat(args.mounts, inherited) {
		argv = append(argv, "--mount="+m.option())
	}
	c := &container{Name: o.name}
	if networks := args.networks; len(networks) > 0 {
		argv = append(argv, "--network="+networks[0]) // the other networks are connected after the container is created
		c.NetworkSettings.Networks = map[string]any{networks[0]: nil}
	}
	if err := errors.Join(checkEnv(g), o.protectDatabase(ctx)); err != nil {
		return nil, fmt.Errorf("make the container %s: %w", o.name, err)
	}
	env, clean, err := o.env(g)
	if err != nil {
		return nil, err
	}
	argv = slices.Concat(argv, env, []string{from.name}, args.command)
	id, err := o.e.change(ctx, port.Secret(g), argv...)
	if err := errors.Join(err, clean()); err != nil {
		return nil, fmt.Errorf("make the container %s: %w", o.name, err)
	}
	c.ID = strings.TrimSpace(id)
	if !o.Reverse { // the id of a pulled image is only known now
		o.To.Image = from.id
		o.Step.After.After = host.Encode(o.To)
	}
	return c, nil
}

// option formats the mount as the value of --mount.
func (m mount) option() string {
	text := "type=bind,source=" + m.source
	if m.volume != "" {
		text = "type=volume,source=" + m.volume
	}
	text += ",target=" + m.target
	if m.readOnly {
		text += ",readonly"
	}
	return text
}

// checkEnv refuses a sensitive variable with a line break, because --env-file has one variable per line.
func checkEnv(g *scrolls.Glyph) error {
	if !g.IsSensitive("env") {
		return nil
	}
	env := containerArgumentsOf(g.Attrs).env
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if value, _ := env[name].(string); strings.ContainsAny(value, "\r\n") {
			return refuse("env", "Sensitive variable has several lines", "the engine reads sensitive variables from a file, "+
				"a line each, and %s has several lines. Write it to a file of its own, and mount that", name)
		}
	}
	return nil
}

// env returns the flags that set the container's environment, and a function to call once the container is created.
// Sensitive variables are passed in a temporary file with mode 0600, which that function deletes.
func (o *operation) env(g *scrolls.Glyph) (args []string, clean func() error, err error) {
	env := containerArgumentsOf(g.Attrs).env
	if !g.IsSensitive("env") {
		return pairs("--env=", env), func() error { return nil }, nil
	}
	dir, err := o.w.Host.ScratchDir("env")
	if err != nil {
		return nil, nil, err
	}
	file := filepath.Join(dir, "env")
	clean = func() error { return os.RemoveAll(dir) }
	if err := os.WriteFile(file, []byte(strings.Join(append(pairs("", env), ""), "\n")), 0o600); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("write the environment: %w", err), clean())
	}
	return []string{"--env-file=" + file}, clean, nil
}
