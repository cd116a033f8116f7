package upgrade

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/restart"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

func runningServices(h *host.Host) ([]string, error) { return restartedSince(h, 0) }

// restartedSince lists the services that run, and that began after a time.
func restartedSince(h *host.Host, since int64) ([]string, error) {
	started, err := restart.Started(h)
	maps.DeleteFunc(started, func(_ string, at int64) bool { return at < since })
	return slices.Sorted(maps.Keys(started)), err
}

// reportServices gives the report what became of services, in place of what the plan expected. restarted has those that a
// script may have restarted before golem could.
func (k *work) reportServices(t *port.Turn, services []restart.Service, restarted []string, failed map[string]error) {
	done := k.unitEffects(slices.DeleteFunc(slices.Clone(services), func(s restart.Service) bool { return failed[s.Unit] != nil }))
	for _, planned := range t.Planned.Units {
		isTold := slices.ContainsFunc(done, func(e port.UnitEffect) bool { return e.Unit == planned.Unit })
		if planned.Do == "stop" || (planned.Do == "start" && failed[planned.Unit] == nil) {
			done = append(done, planned)
		} else if !isTold && slices.Contains(restarted, planned.Unit) {
			planned.Do, planned.Done = "restart", "restarted by its package"
			done = append(done, planned)
		}
	}
	t.Planned.Units = done
	for _, unit := range slices.Sorted(maps.Keys(failed)) {
		cause, _ := host.Diagnose(failed[unit])
		t.Remains = append(t.Remains, port.Remain{Name: unit, Why: cause})
	}
}

// affected returns the query for the services that have to read the restored files: those that use one, those whose unit
// comes from a package that goes back, and those that the step restarted.
func (r *restorer) affected(areReplaced bool) restart.Query {
	q := restart.Query{AreReplaced: areReplaced, Units: slices.Clone(r.Restarted)}
	for _, p := range r.undo.Paths {
		if p.Before.Type == host.File && !p.Before.SameContent(p.After) {
			q.Files = append(q.Files, string(p.Path))
		}
	}
	for _, file := range changeset.UnitFiles(slices.Collect(maps.Keys(r.shipped))) {
		q.Units = append(q.Units, strings.Replace(path.Base(file), "@.", "@*.", 1))
	}
	return q
}

// toStart lists the services that ran before the step and have to be started again. After a step that stood for a while, a person
// may have stopped one on purpose: only those that failed or had lost their unit count then.
func (r *restorer) toStart(ctx context.Context, hasStood bool) ([]string, error) {
	if !r.w.Host.Systemd() {
		return nil, nil
	}
	units, err := systemd.Show(ctx, r.w.Host, r.Ran)
	var ids []string
	for _, u := range units {
		isReturning := slices.ContainsFunc(r.undo.Paths, func(p changeset.Path) bool {
			return p.Before.Type == host.Absent && path.Base(string(p.Path)) == u.Name
		})
		isBroken := u.Active == "failed" || u.Loops()
		isLasting := u.Type != "oneshot" && (isReturning || strings.HasPrefix(u.File, "enabled") || r.Boot == host.BootID())
		if isLasting && !u.Running() && (isReturning || isBroken || (!hasStood && u.Known() && u.Load != "masked")) {
			ids = append(ids, u.Name)
		}
	}
	return ids, err
}

// revive has the services run the restored files. It returns those that needed a restart, and the errors of those that are down.
func (r *restorer) revive(ctx context.Context, starts []string) (services []restart.Service, failed map[string]error, err error) {
	w := r.w
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return nil, nil, err
	}
	if services, err = restart.Find(ctx, w.Host, r.affected(true)); err != nil {
		return nil, nil, err
	}
	if failed, err = restart.All(ctx, w, services); err != nil {
		return nil, nil, err
	}
	if err := changeset.ForgetFailures(ctx, w, starts); err != nil { // systemd may refuse to start them so soon again
		return nil, nil, err
	}
	notStarted, err := restart.Together(ctx, w, "restart", starts)
	if failed == nil {
		return services, notStarted, err
	}
	maps.Copy(failed, notStarted)
	return services, failed, err
}

// askForReboot makes the host want a reboot for some packages, as Debian's packages do.
func askForReboot(h *host.Host, packages []string) error {
	if len(packages) == 0 {
		return nil
	}
	for file, text := range map[string]string{rebootFlag: "", rebootFlag + ".pkgs": strings.Join(packages, "\n") + "\n"} {
		f, err := os.OpenFile(path.Join(h.Root, file), os.O_WRONLY|os.O_APPEND|os.O_CREATE, host.DefaultFileMode)
		if err != nil {
			return host.Wrap(err, "write", file)
		}
		_, err = f.WriteString(text)
		if closed := f.Close(); err == nil {
			err = closed
		}
		if err != nil {
			return host.Wrap(err, "write", file)
		}
	}
	return nil
}
