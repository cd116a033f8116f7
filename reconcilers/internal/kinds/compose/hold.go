package compose

import (
	"context"
	"fmt"
	"strings"

	"golem/reconcilers/port"
)

// At a boot, docker starts a stopped container that has a restart policy. So while golem moves a project's data, the
// containers have none. A hold is "ID=POLICY", with the policy that the container gets again afterwards.

const noRestart = "no"

// Holds returns a hold for each of a project's containers that has a restart policy, and the unit that starts the others.
func Holds(ctx context.Context, w *port.World, name string) (holds []string, unit string, _ error) {
	c := client{w, name}
	out, err := c.query(ctx, "ps", "--all", "--quiet", "--filter=label="+labelProject+"="+name)
	if ids := strings.Fields(out); err == nil && len(ids) > 0 {
		const format = "--format={{.Id}}={{with .HostConfig.RestartPolicy}}{{.Name}}{{if .MaximumRetryCount}}:{{.MaximumRetryCount}}{{end}}{{end}}"
		out, err = c.query(ctx, append([]string{"container", "inspect", format}, ids...)...)
	}
	if err != nil {
		return nil, "", fmt.Errorf("list the containers of %s: %w", name, err)
	}
	for hold := range strings.FieldsSeq(out) {
		if _, policy, _ := strings.Cut(hold, "="); policy != "" && policy != noRestart {
			holds = append(holds, hold)
		}
	}
	return holds, unitName(name), nil
}

// Hold takes the restart policies from some containers.
func Hold(ctx context.Context, w *port.World, holds []string) error {
	return setRestartPolicies(ctx, w, holds, func(string) string { return noRestart })
}

// Release restores the restart policies of some containers.
func Release(ctx context.Context, w *port.World, holds []string) error {
	return setRestartPolicies(ctx, w, holds, func(own string) string { return own })
}

// setRestartPolicies skips the containers that are gone.
func setRestartPolicies(ctx context.Context, w *port.World, holds []string, choose func(own string) string) error {
	if len(holds) == 0 {
		return nil
	}
	c := client{w: w}
	existing, err := c.query(ctx, "ps", "--all", "--quiet", "--no-trunc")
	if err != nil {
		return fmt.Errorf("list the containers: %w", err)
	}
	for _, hold := range holds {
		id, policy, _ := strings.Cut(hold, "=")
		if !strings.Contains(existing, id) {
			continue
		}
		if err := c.docker(ctx, "update", "--restart="+choose(policy), id); err != nil {
			return fmt.Errorf("set the restart policy of the container %s: %w", id[:shortID], err)
		}
	}
	return nil
}
