package container

import (
	"context"

	"golem/reconcilers/host"
)

// When golem replaces an adopted container, it keeps the original as NAME.found. With its restart policy, the original
// would start at boot beside the new container, on the same ports and data. So golem disables that policy meanwhile.

// checkAside refuses to replace an adopted container if the old container, which golem keeps for the undo, would start
// at the next boot. That happens if its restart policy is "always" and podman is too old to change the policy.
func (e engine) checkAside(ctx context.Context, c *container) error {
	canSet, err := e.setsRestart(ctx)
	if err != nil || canSet || c.restart() != "always" {
		return err
	}
	return refuse("name", "Container would start again",
		"the container %s must be replaced, but podman starts it with the host (restart = always), and only podman 5.1 "+
			"or later can change that. Remove the container first, or choose another name", host.Quoted(c.Name))
}

// disableRestart sets a container's restart policy to "no", if the engine can change it.
func (o *operation) disableRestart(ctx context.Context, c *container) error {
	canSet, err := o.e.setsRestart(ctx)
	if err != nil || !canSet || c.restart() == "no" {
		return err
	}
	return o.setRestart(ctx, c, "no")
}

// restoreRestart restores a container's restart policy, which golem had disabled when it replaced that container.
func (o *operation) restoreRestart(ctx context.Context, c *container) error {
	if o.To.Restart == "" || c.ID != o.From.Aside || c.restart() == o.To.Restart {
		return nil
	}
	return o.setRestart(ctx, c, o.To.Restart)
}

func (o *operation) setRestart(ctx context.Context, c *container, policy string) error {
	return o.e.do(ctx, "change when the container "+c.Name+" starts", "update", "--restart="+policy, c.ID)
}
