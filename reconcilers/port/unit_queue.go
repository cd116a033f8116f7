package port

import "time"

// A stop or restart that would kill golem itself waits in a queue, until golem has printed its report (docs/design/services.md).

// QueueDelay gives golem time to exit, and the job that has started golem time to record the result.
const QueueDelay = 2 * time.Second

// A QueuedAction is a stop or restart that has not happened yet.
type QueuedAction struct {
	Verb, Unit string
	Along      []string // the running units that go down with Unit
}
