package reloads

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// clients are scripts, each of which fails if its client loses something. A script is "" if the server has no such clients.
type clients struct {
	quick string // one new connection; it is repeated without a pause
	slow  string // a request of a second or more; two of these run side by side, and are repeated
	open  string // uses one connection before and after it calls hold
}

// A trial is one change of a server in use.
type trial struct {
	name  string
	setup string // runs before the server's start
	// state runs after the start, and sets an operator's state, like a ban. keeps succeeds for as long as that state holds.
	state, keeps string
	clients      clients // each script replaces the server's
	change       change
	// loss is a part of golem's refusal. If it is "", golem must load the change unasked, and nobody may lose anything.
	loss string
}

func TestNoUnaskedActionCostsAClientAnything(t *testing.T) {
	machine.Need(t)
	for _, s := range servers {
		for _, tr := range s.trials {
			t.Run(s.name+"/"+tr.name, func(t *testing.T) {
				t.Parallel()
				h := boot(t, s, tr.setup)
				h.must(tr.state)
				if tr.loss == "" {
					h.wantNoLoss(tr)
				} else {
					h.wantRefusal(tr)
				}
			})
		}
	}
}

// wantNoLoss applies a trial's change, and destroys it, with clients connected.
func (h serverHost) wantNoLoss(tr trial) {
	scroll, original := scrollOf(h.versionsOf(tr.change)), h.lookAtRest(tr.change)
	losses := h.inUse(tr, func() {
		if refusal := h.apply(scroll); refusal != "" {
			h.T.Fatalf("golem refuses a harmless change:\n%s", refusal)
		}
		if !within(30*time.Second, func() bool { return h.look(tr.change) != original }) {
			h.T.Errorf("the change is not in effect:\n%s", original)
		}
		h.Destroy()
	})
	if losses != "" {
		h.T.Errorf("golem's unasked actions cost:\n%s", losses)
	}
}

// wantRefusal wants golem to refuse a trial's change with a line that works, and a reload by hand to show that this was right.
func (h serverHost) wantRefusal(tr trial) {
	versions, refusal := h.versionsOf(tr.change), ""
	losses := h.inUse(tr, func() { refusal = h.apply(scrollOf(versions)) })
	if refusal == "" || losses != "" {
		h.T.Fatalf("golem must refuse the change, and cost nothing. It costs:\n%s\n%s", losses, refusal)
	}
	harness.Says(h.T, strings.Join(strings.Fields(refusal), " "), tr.loss)

	const attempts = 10 // a short gap may fall between two requests
	restore := h.writeByHand(versions)
	for range attempts {
		if losses = h.inUse(tr, func() { h.loadByHand(); time.Sleep(2 * time.Second) }); losses != "" {
			break
		}
	}
	if losses == "" {
		h.T.Errorf("the refusal is needless, since %d reloads cost nothing:\n%s", attempts, refusal)
	}
	h.T.Logf("a reload by hand costs:\n%s", losses)
	restore()
	h.restart()
	h.must(tr.state)
	h.applyCured(scrollOf(versions), refusal)
	h.mustAnswer("after the cure")
}

// repeat runs the script in $0 until the run is over, and writes a line for each result to a log.
const repeat = `until [ -e /run/clients/done ]; do
	if output=$(bash -ec "$0" 2>&1 </dev/null); then echo served; else echo "lost:" $output; fi
	sleep 0.01
done >/run/clients/$1.log`

// inUse calls a function while a trial's clients use the server. It returns a line for each kind of thing that they have lost.
func (h serverHost) inUse(tr trial, act func()) (losses string) {
	h.T.Helper()
	if !within(30*time.Second, func() bool { return h.succeeds(tr.keeps) }) {
		h.T.Fatalf("the operator's state is not set: %s", tr.keeps)
	}
	h.must("rm -rf /run/clients; mkdir /run/clients")
	slow := cmp.Or(tr.clients.slow, h.clients.slow)
	running := map[string]*exec.Cmd{}
	for name, script := range map[string]string{"quick": cmp.Or(tr.clients.quick, h.clients.quick), "slow": slow, "second-slow": slow} {
		if script != "" {
			running[name] = h.Start("bash", "-c", repeat, h.argv(script)[2], name)
		}
	}
	for name := range running {
		h.Until("the client "+name+" has had an answer", func() bool { return h.succeeds("test -s /run/clients/" + name + ".log") })
	}
	var open *exec.Cmd
	if script := cmp.Or(tr.clients.open, h.clients.open); script != "" {
		open = h.Start(h.argv(script)...)
		if !within(time.Minute, func() bool { return h.Exists("/run/clients/holding") }) {
			h.T.Fatalf("the connection does not open: %s%s", open.Stdout, open.Stderr)
		}
	}

	act()

	h.must("touch /run/clients/done")
	for name, client := range running {
		h.Check(client.Wait())
		log := h.Read("/run/clients/" + name + ".log")
		if _, first, hasLost := strings.Cut(log, "lost:"); hasLost {
			first, _, _ = strings.Cut(first, "\n")
			losses += fmt.Sprintf("%d of %d requests of the client %s:%s\n", strings.Count(log, "lost:"), strings.Count(log, "\n"), name, first)
		}
	}
	if open != nil && open.Wait() != nil {
		losses += fmt.Sprintf("the open connection: %s\n", open.Stderr)
	}
	if !within(5*time.Second, func() bool { return h.succeeds(tr.keeps) }) {
		losses += "the operator's state: " + tr.keeps + "\n"
	}
	return losses
}
