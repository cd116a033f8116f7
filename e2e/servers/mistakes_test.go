package servers

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestMistakesOnThreeServers(t *testing.T) {
	t.Parallel()
	testServers(t, servers[:3], 0, func(t testing.TB) *machine.Machine { return machine.ServerHost(t) })
}

func TestMistakesOnThirtyServers(t *testing.T) {
	steady.Servers.Only(t, "it installs thirty servers")
	testServers(t, servers, 1, machine.InstalledServersHost)
}

// A rate counts cases, and names those that golem got wrong.
type rate struct {
	mu     sync.Mutex
	total  int
	misses []string
}

func (r *rate) count(name string, isRight bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total++
	if !isRight {
		r.misses = append(r.misses, name)
	}
}

func (r *rate) want(t *testing.T, title string, mostMisses int) {
	t.Logf("%s: %d of %d; misses: %q", title, r.total-len(r.misses), r.total, r.misses)
	if len(r.misses) > mostMisses {
		t.Errorf("%s: want at most %d misses", title, mostMisses)
	}
}

func testServers(t *testing.T, all []server, mostFalseWarnings int, boot func(testing.TB) *machine.Machine) {
	machine.Need(t)
	var quiet, warned, noticed rate
	t.Cleanup(func() { // after the parallel subtests
		quiet.want(t, "good changes without a warning", mostFalseWarnings)
		warned.want(t, "forgotten triggers with a warning", warned.total/10)
		noticed.want(t, "rejected mistakes with a trigger that are rolled back or quoted", noticed.total/10)
	})
	for i, s := range all {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			h := startServer(boot(t), s, s.edited(s.before))
			good := h.applyGoodChange()
			quiet.count(s.name, len(good.plan.NotInEffect)+len(good.report.NotInEffect)+len(good.report.LoggedErrors) == 0)

			triggered, forgotten := s.typo, s.wrongValue
			if i%2 == 1 {
				triggered, forgotten = forgotten, triggered
			}
			if got := h.applyMistake(triggered, true); !triggered.isAccepted {
				noticed.count(s.name, got.code == 3 || len(got.report.LoggedErrors) > 0)
			}
			got := h.applyMistake(forgotten, false)
			warned.count(s.name, got.plan.warnsOf(h.server) && (got.code == 3 || got.report.warnsOf(h.server)))
		})
	}
}

// warnings are the parts of a plan or a report that say whether a change is in effect.
type warnings struct {
	NotInEffect  []struct{ Key, Unit, Reason string } `json:"not_in_effect"`
	LoggedErrors []struct{ Line string }              `json:"logged_errors"`
}

func (w warnings) warnsOf(s server) bool {
	for _, warning := range w.NotInEffect {
		if warning.Key == "file:"+s.file && strings.HasPrefix(warning.Unit, s.unit) {
			return true
		}
	}
	return false
}

// An outcome is the result of a plan and its apply.
type outcome struct {
	plan, report warnings
	code         int
	output       string
}

func (h serverHost) planAndApply(text string, hasTrigger bool) outcome {
	h.declare(text, hasTrigger)
	return h.planAndApplyScroll()
}

func (h serverHost) planAndApplyScroll() outcome {
	var o outcome
	h.Check(json.Unmarshal([]byte(h.Plan("--json")), &o.plan))
	a := h.Run("golem", "apply", "--auto-approve", "--json", machine.Site)
	o.code, o.output = a.Code, a.Stdout+a.Stderr
	events := strings.Split(strings.TrimSpace(a.Stdout), "\n")
	if err := json.Unmarshal([]byte(events[len(events)-1]), &o.report); err != nil || (a.Code != 0 && a.Code != 3) {
		h.T.Fatalf("exit %d, %v:\n%s", a.Code, err, o.output)
	}
	return o
}

func (o outcome) String() string {
	return fmt.Sprintf("exit %d, plan %v, report %v", o.code, o.plan.NotInEffect, o.report)
}

func (h serverHost) applyGoodChange() outcome {
	if h.servesWithin(3 * time.Second) {
		h.T.Fatal("the client succeeds before the change")
	}
	o := h.planAndApply(h.text, true)
	h.T.Log("good change:", o)
	if o.code != 0 {
		h.T.Fatalf("the good change fails:\n%s", o.output)
	}
	h.mustServe("after the good change")
	if h.test != "" {
		h.Sh(h.test)
	}
	return o
}

// applyMistake applies a mistake to a server that has the good text, and leaves the server with the good text again.
func (h serverHost) applyMistake(mistake edit, hasTrigger bool) outcome {
	text := h.edited(mistake)
	o := h.planAndApply(text, hasTrigger)
	h.T.Logf("%q, trigger %t: %v", mistake.to, hasTrigger, o)
	if o.code == 3 {
		if mistake.isAccepted {
			h.T.Errorf("golem rejects a valid text:\n%s", o.output)
		}
		h.Holds(h.file, h.text)
		h.mustServe("after the rollback")
		h.restartWith(h.text)
		h.mustServe("after the rollback and a restart")
		return o
	}
	if h.test != "" && !h.succeeds(h.test) {
		h.T.Errorf("%q stays, although `%s` rejects it", mistake.to, h.test)
	}
	h.T.Logf("the client succeeds before a restart: %t", h.succeeds(h.probe))
	hasStarted := h.restart()
	if hasStarted && h.servesWithin(3*time.Second) {
		h.T.Errorf("%q is no mistake: the client succeeds after a restart", mistake.to)
	}
	if mistake.isAccepted && (!hasStarted || h.Active(h.unit) != "active") {
		h.T.Errorf("the server does not accept %q", mistake.to)
	}
	h.restartWith(h.text)
	h.mustServe("after the repair")
	return o
}
