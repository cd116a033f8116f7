package compose

import (
	"context"
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// unitText is a systemd unit that runs whenever docker starts, to start services that have no restart policy. It has no
// ExecStop: docker would treat the containers as stopped by hand, and ignore their restart policies.
const unitText = `# Managed by golem.
[Unit]
Description=Start the services of the compose project %s that have no restart policy
Requires=docker.service
After=docker.service
StartLimitIntervalSec=1h
StartLimitBurst=30

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=%s
Restart=on-failure
RestartSec=10

[Install]
WantedBy=multi-user.target docker.service
`

func unitName(project string) string { return "compose-" + project + ".service" }

func unitPath(project string) string { return path.Join(systemd.Dir, unitName(project)) }

// unitLinks returns the symlinks that enable the project's unit, for multi-user.target and for docker. The compose module
// of golem 1.2 created only the first link.
func unitLinks(project string) []string {
	return []string{
		path.Join(systemd.Dir, "multi-user.target.wants", unitName(project)),
		path.Join(systemd.Dir, dockerUnit+".wants", unitName(project)),
	}
}

// addUnit adds the unit and its links to the project's files, on a host whose docker is a unit of systemd.
func (t *turn) addUnit(l layout, m *model) {
	if !t.hasDockerUnit {
		return
	}
	names := slices.DeleteFunc(t.To.names(), func(name string) bool { return survivesBoot(port.Str(m.Services[name], "restart")) })
	start := []string{"true"}
	if len(names) > 0 {
		start = slices.Concat([]string{"env", "--chdir=" + l.Dir, "PWD=" + l.Dir}, t.argv(l.invocation), []string{"start"}, names)
	}
	l.nodes[unitPath(t.name)] = textNode(fmt.Sprintf(unitText, t.name, systemd.CommandLine(start)), host.DefaultFileMode)
	link := newNode(host.Link, 0)
	link.Target = host.Bytes(unitPath(t.name))
	for _, p := range unitLinks(t.name) {
		l.nodes[p] = link
	}
}

// removesUnit reports whether the change deletes the unit's file for good. golem stops the unit before that.
func (t *turn) removesUnit() bool {
	return len(t.Set) == 0 && !t.isModules && slices.ContainsFunc(t.Files, func(f fileChange) bool {
		return string(f.Path) == unitPath(t.name) && f.After.Type == host.Absent && !f.isDrift
	})
}

// planUnitStop lists the stop of an active unit in the plan, so that the checks after the run do not count it as damage.
func (t *turn) planUnitStop() error {
	if !t.removesUnit() {
		return nil
	}
	unit, err := systemd.Properties(t.ctx, t.w.Host, unitName(t.name), "ActiveState")
	if slices.Contains([]string{"active", "activating"}, unit["ActiveState"]) {
		t.Units = []port.UnitEffect{{Do: "stop", Unit: unitName(t.name), Key: t.glyph.Key, Reason: "golem removes this unit, which only acts at boot"}}
	}
	return err
}

// isPrunedJob reports whether a service is a finished job whose container is gone, as after `docker system prune`, and whether
// the project can do without that container. The unit needs it to start other services at a boot, and fails without it.
func (c client) isPrunedJob(ctx context.Context, name string, left, now project) bool {
	job := left.Services[name]
	hasFinished := job.exists() && (job.IsJob || job.first().Status == statusDone)
	if !hasFinished || now.Services[name].exists() || len(now.Services) == 0 {
		return false
	}
	needsUnit := slices.ContainsFunc(now.containers(), func(k container) bool {
		return k.details == nil || (k.Status != statusDone && !survivesBoot(k.details.HostConfig.RestartPolicy.Name))
	})
	if needsUnit || !left.manages(unitPath(c.name)) {
		return !needsUnit
	}
	unit, err := systemd.Properties(ctx, c.w.Host, unitName(c.name), "ActiveState")
	return err == nil && unit["ActiveState"] != "failed" && unit["ActiveState"] != "activating" // otherwise, the job runs again
}
