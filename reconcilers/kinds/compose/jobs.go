package compose

import (
	"slices"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/verify/faults"
)

// Docker reports a finished job and a server that has quit alike: both have exited with 0. This file tells them apart.

// definesServer reports whether a service's definition publishes ports, or has a health check. The health check of an image
// does not count, because a migration often has the image of its server.
func definesServer(d definition) bool {
	check := port.Object(d, "healthcheck")
	isDisabled := check["disable"] == true || slices.Contains(listOf(check, "test"), any("NONE"))
	return len(listOf(d, "ports")) > 0 || (len(check) > 0 && !isDisabled)
}

// with returns the service's definition with some containers. A server's container that has exited with 0 is down.
func (s service) with(containers []container) service {
	s.Containers = slices.Clone(containers)
	for i, c := range s.Containers {
		if s.IsServer && c.Status == statusDone {
			s.Containers[i].Status = statusDown
		}
	}
	return s
}

// isServing reports whether the container runs without a fault. A job that docker repeats after each failure does not.
func (c container) isServing() bool {
	hasJustRestarted := c.details != nil && faults.Judge(c.details.facts(), time.Now()) == faults.Unproven
	return c.Status == statusUp && !c.IsFailing && !hasJustRestarted
}

// notJobs returns the services that fail if they exit with 0, each with the reason.
func (o *operator) notJobs() map[string]notJob {
	all := map[string]notJob{}
	for name, s := range o.To.Services {
		before := o.From.Services[name].Containers
		if a := o.Actions[name]; a != nil && (o.isUndo || o.w.RollsBack) {
			before = a.earlier // the version that comes back may be a job
		}
		switch {
		case s.IsServer:
			all[name] = notJob{"it has ports or a health check", "remove its ports and its health check"}
		case !s.IsJob && slices.ContainsFunc(before, container.isServing):
			all[name] = notJob{"it was running before", "stop its container before you apply"}
		}
	}
	return all
}

// A notJob says why a service is no job, and how a user makes it one.
type notJob struct{ reason, cure string }

// finding returns the failure of a service whose container has exited with 0.
func (n notJob) finding(name string, c container) finding {
	return finding{
		fault: "exited with code 0, and is no job: " + n.reason, culprit: c,
		hint: "if " + name + " is a job, " + n.cure + ", or let a service depend on it with the condition " + conditionCompleted,
	}
}
