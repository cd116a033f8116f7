package servers

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"golem/e2e/internal/harness"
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
	var quiet, unasked, noticed rate
	t.Cleanup(func() { // after the parallel subtests
		quiet.want(t, "good changes without a warning", mostFalseWarnings)
		unasked.want(t, "good changes that golem loads without a trigger, and not after a refusal", len(all)/3)
		noticed.want(t, "rejected mistakes that are rolled back or quoted", noticed.total/10)
	})
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			h := startServer(boot(t), s, s.edited(s.before))
			good, trigger := h.applyGoodChange()
			quiet.count(s.name, len(good.plan.NotInEffect)+len(good.report.NotInEffect)+len(good.report.LoggedErrors) == 0)
			unasked.count(s.name, trigger == "")
			if isReloaded := trigger == ""; isReloaded != (s.trigger == "reload" && s.name != "nftables") {
				t.Errorf("golem asks for the trigger %q, and the table for a %s", trigger, s.trigger)
			}
			for _, mistake := range []edit{s.typo, s.wrongValue} {
				if got := h.applyMistake(mistake, trigger); !mistake.isAccepted {
					noticed.count(s.name, got.code == 3 || len(got.report.LoggedErrors) > 0)
				}
			}
		})
	}
}

// warnings are the parts of a plan or a report that say whether a change is in effect.
type warnings struct {
	NotInEffect  []struct{ Key, Unit, Reason string } `json:"not_in_effect"`
	LoggedErrors []struct{ Line string }              `json:"logged_errors"`
}

// An outcome is the result of a plan and its apply.
type outcome struct {
	plan, report warnings
	code         int
	output       string
}

func (h serverHost) planAndApplyScroll() outcome {
	var o outcome
	planned := h.Run("golem", "plan", "--json", machine.Site)
	if planned.Code == 1 && strings.Contains(planned.Stdout+planned.Stderr, "Refused") {
		return outcome{code: 1, output: h.ApplyFails(1)}
	}
	h.Check(json.Unmarshal([]byte(planned.Stdout), &o.plan))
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

// applyGoodChange applies the good text without a trigger. If golem refuses that, it adds and returns the line from the refusal.
func (h serverHost) applyGoodChange() (o outcome, trigger string) {
	if h.servesWithin(3 * time.Second) {
		h.T.Fatal("the client succeeds before the change")
	}
	h.Declare(h.glyphsWith(h.edited(h.before)+"# only a comment\n", ""))
	h.Plan()
	h.Declare(h.glyphsWith(h.text, ""))
	if o = h.planAndApplyScroll(); o.code == 1 {
		h.Holds(h.file, h.edited(h.before))
		trigger = harness.Cures(h.T, o.output)[0] + "\n"
		h.Declare(h.glyphsWith(h.text, trigger))
		o = h.planAndApplyScroll()
	}
	h.T.Logf("good change, with the trigger %q: %v", trigger, o)
	if o.code != 0 {
		h.T.Fatalf("the good change fails:\n%s", o.output)
	}
	h.mustServe("after the good change")
	if h.test != "" {
		h.Sh(h.test)
	}
	return o, trigger
}

// applyMistake applies a mistake to a server that has the good text, and leaves the server with the good text again.
func (h serverHost) applyMistake(mistake edit, trigger string) outcome {
	text := h.edited(mistake)
	h.Declare(h.glyphsWith(text, trigger))
	o := h.planAndApplyScroll()
	h.T.Logf("%q: %v", mistake.to, o)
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
