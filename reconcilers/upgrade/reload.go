package upgrade

import (
	"context"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/system/systemd"
)

// reconfigured returns the running services whose directory in /etc the undo changes, like nginx.service for
// /etc/nginx. It leaves out the services that stop or restart anyway.
func (r *restorer) reconfigured(ctx context.Context, restarts []restart.Service, starts []string) ([]*systemd.Unit, error) {
	var ids []string
	for _, p := range r.undo.Paths {
		names := strings.Split(string(p.Path), "/")
		if len(names) < 4 || names[1] != "etc" || p.Before.SameContent(p.After) {
			continue
		}
		id := names[2] + ".service"
		isRestarted := slices.ContainsFunc(restarts, func(s restart.Service) bool { return s.Unit == id })
		if slices.Contains(r.Ran, id) && !isRestarted && !slices.Contains(slices.Concat(ids, starts, r.stopped), id) {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	units, err := systemd.Show(ctx, r.w.Host, ids)
	return slices.DeleteFunc(units, func(u *systemd.Unit) bool { return !u.Running() }), err
}

// planReloads adds the reloads of reconfigured services to the plan, and names the services that cannot reload.
func (k *work) planReloads(units []*systemd.Unit) {
	for _, u := range units {
		if u.CanReload {
			k.turn.Units = append(k.turn.Units, port.UnitEffect{Do: "reload", Unit: u.Name, Key: k.turn.Changes[0].Key, Reason: "its configuration is restored"})
		} else {
			k.addMessage("The configuration of %s is restored. It cannot reload, so restart it yourself.", u.Name)
		}
	}
}

// reload reloads the given services, whose configuration was restored. It adds each failure to the given map.
func (r *restorer) reload(ctx context.Context, units []*systemd.Unit, failed map[string]error) {
	for _, u := range units {
		if !u.CanReload {
			continue
		}
		if err := systemd.Act(ctx, r.w, "reload", u.Name); err != nil {
			failed[u.Name] = err
		}
	}
}
