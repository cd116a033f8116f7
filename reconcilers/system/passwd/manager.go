package passwd

import (
	"context"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// ManagerOf returns a user's `systemd --user` instance, running or not. It returns nil if there is no such user.
func ManagerOf(ctx context.Context, w *port.World, name string) (*systemd.Manager, error) {
	uid, unknown := w.Host.UserID(name)
	if unknown != nil {
		return nil, nil //nolint:nilerr // an unknown user is no failure
	}
	as, env, err := RunAs(ctx, w, name)
	if err != nil {
		return nil, err
	}
	home, err := w.Resolve(strings.TrimPrefix(env[0], "HOME="), true)
	return &systemd.Manager{User: name, UID: uid, As: as, Home: home.Real}, err
}
