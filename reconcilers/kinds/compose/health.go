package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/faults"
	"golem/scrolls"
)

// CheckHealth is a part of the port.ResourceType. Each service must run and stay up, or be a job that has exited with 0.
func (Reconciler) CheckHealth(ctx context.Context, w *port.World, _ *scrolls.Glyph, name string) error {
	c := client{w, name}
	_, left, err := readRecord(w.Record(Sort, name))
	if err != nil {
		return err
	}
	if _, err := c.checkRunning(ctx); err != nil {
		return err
	}
	now, err := c.observe(ctx)
	if err != nil {
		return err
	}
	var all []faults.Fault
	for _, name := range left.names() {
		if c.isPrunedJob(ctx, name, left, now) {
			continue
		}
		problem, lines, err := c.findFault(ctx, left.Services[name].with(now.Services[name].Containers), now.lastLaunch())
		if err != nil {
			return err
		}
		if problem != "" {
			all = append(all, faults.Fault{Name: name, Problem: problem, Lines: lines})
		}
	}
	return faults.Join(all...)
}

// lastLaunch returns when a container of an observed project was last started other than by its restart policy.
func (p project) lastLaunch() time.Time {
	var starts []time.Time
	for _, k := range p.containers() {
		starts = append(starts, k.details.Created)
		if k.details.RestartCount == 0 {
			starts = append(starts, k.details.facts().Started())
		}
	}
	return faults.Launch(starts...)
}

// findFault returns an observed service's problem with its last lines, or "" if the service works.
func (c client) findFault(ctx context.Context, s service, launch time.Time) (problem string, lines []string, _ error) {
	for _, k := range s.Containers {
		verdict, err := faults.Watch(ctx, c.w.Host, k.details.facts(), launch, func() (faults.Container, error) {
			now, err := c.observe(ctx)
			all := s.with(now.containers()).Containers
			if at := slices.IndexFunc(all, func(other container) bool { return other.ID == k.ID }); at >= 0 {
				k = all[at]
			}
			return k.details.facts(), err
		})
		if err != nil {
			return "", nil, err
		}
		if problem = strings.TrimPrefix(k.fault(verdict), "is "); problem == "" {
			continue
		}
		for _, d := range c.diagnose(ctx, k) {
			lines = append(lines, d.Lines...)
		}
		return problem, lines, nil
	}
	switch {
	case len(s.Containers) >= s.Replicas:
		return "", nil, nil
	case !s.exists():
		return "no container", nil, nil
	}
	return fmt.Sprintf("only %d of %d containers", len(s.Containers), s.Replicas), nil, nil
}

// fault describes a verdict on the container as its fault, like "is unhealthy" or "exited with code 1". It returns "" if the
// container works, is still starting, or is a job that has completed.
func (c container) fault(verdict faults.State) string {
	switch code := c.details.State.ExitCode; {
	case c.Status == statusDone, verdict == faults.Up, verdict == faults.Starting, verdict == faults.Unproven:
		return ""
	case verdict == faults.Restarting && c.details.State.Status == "restarting":
		return fmt.Sprintf("keeps restarting, after exit code %d", code)
	case verdict == faults.Restarting:
		return string(verdict)
	case verdict == faults.Stopped && code != 0:
		return fmt.Sprintf("exited with code %d", code)
	}
	return "is " + string(verdict)
}

// diagnose returns a container's last lines, and the output of its last health check.
func (c client) diagnose(ctx context.Context, of container) (found []host.Diagnostic) {
	add := func(kind, text string) {
		if lines := slices.Compact(host.LastLines(text)); len(lines) > 0 {
			found = append(found, host.Diagnostic{Kind: kind, Of: of.Name, Lines: lines})
		}
	}
	// If the logging driver cannot be read, docker's own message takes the place of the log.
	log, _ := c.engine().LogTail(ctx, of.ID)
	add("log", log)
	if health := of.details.State.Health; health.Status == "unhealthy" && len(health.Log) > 0 {
		add("status", health.Log[len(health.Log)-1].Output)
	}
	return found
}

// A serviceError means that a service does not work after its start.
type serviceError struct {
	service, fault string
	found          []host.Diagnostic
}

func (e *serviceError) Error() string {
	text, _ := e.Diagnose()
	for _, d := range e.found {
		text += "\n" + strings.Join(d.Lines, "\n")
	}
	return text
}

// Diagnose returns the error's summary and the container's output as separate values; see host.Diagnose.
func (e *serviceError) Diagnose() (string, []host.Diagnostic) {
	return "the service " + e.service + " " + e.fault, e.found
}
