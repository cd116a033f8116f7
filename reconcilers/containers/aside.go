package containers

import (
	"context"

	"golem/reconcilers/host"
)

// An original container that makes room for golem's keeps its restart policy, and an engine that starts would start it
// beside the new one, on the same ports and data. So it has none while it stands aside.

// checkAside refuses to set a container aside that would come back at the next boot. A podman that cannot change a policy
// starts only containers with "always".
func (e engine) checkAside(ctx context.Context, c *container) error {
	canSet, err := e.setsRestart(ctx)
	if err != nil || canSet || c.restart() != "always" {
		return err
	}
	return refuse("name", "Container would start again", "the container %s must be replaced, but podman starts it with the host (restart = always), and only podman 5.1 "+
		"or later can change that. Remove the container first, or choose another name", host.Quoted(c.Name))
}

// holdBack has the engine not start a container by itself.
func (o *operation) holdBack(ctx context.Context, c *container) error {
	canSet, err := o.e.setsRestart(ctx)
	if err != nil || !canSet || c.restart() == "no" {
		return err
	}
	return o.setRestart(ctx, c, "no")
}

// letGo gives an original container that comes back the restart policy that it was found with.
func (o *operation) letGo(ctx context.Context, c *container) error {
	if o.To.Restart == "" || c.ID != o.From.Aside || c.restart() == o.To.Restart {
		return nil
	}
	return o.setRestart(ctx, c, o.To.Restart)
}

func (o *operation) setRestart(ctx context.Context, c *container, policy string) error {
	return o.e.do(ctx, "change when the container "+c.Name+" starts", "update", "--restart="+policy, c.ID)
}
