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
	now, err := client{w, name}.observe(ctx)
	for _, k := range now.containers() {
		switch policy := k.details.HostConfig.RestartPolicy; {
		case policy.MaximumRetryCount > 0:
			holds = append(holds, fmt.Sprintf("%s=%s:%d", k.ID, policy.Name, policy.MaximumRetryCount))
		case policy.Name != "" && policy.Name != noRestart:
			holds = append(holds, k.ID+"="+policy.Name)
		}
	}
	return holds, unitName(name), err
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
