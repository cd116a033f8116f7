package reloads

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const maxNeedless = 2

// An outcome is golem's answer to a setting without a trigger.
type outcome int

const (
	loaded outcome = iota
	refused
	refusedNeedlessly // a harmless reload would have loaded the setting
)

func TestEachSettingIsInEffectAsAfterARestartOrIsRefused(t *testing.T) {
	machine.Need(t)
	for _, s := range servers {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			h, counts := boot(t, s, s.harmless), map[outcome]int{}
			for _, i := range steady.Some(t, len(s.settings), steady.Pick(steady.Servers, 1, len(s.settings))) {
				t.Run(s.settings[i].title(), func(t *testing.T) { counts[h.in(t).try(s.settings[i])]++ })
			}
			t.Logf("%s: %d loaded, %d refused, %d refused needlessly", s.name, counts[loaded], counts[refused], counts[refusedNeedlessly])
			if counts[refusedNeedlessly] > maxNeedless {
				t.Errorf("more than %d refusals are needless", maxNeedless)
			}
		})
	}
}

// look returns all that the tests compare of a running server.
func (h serverHost) look(c change) string {
	a := h.Run(h.argv("set +e; observe\n" + h.says + "\n" + c.shows)...)
	return a.Stdout
}

// lookAtRest returns a look that two attempts in a row agree on, since a server opens its ports one by one.
func (h serverHost) lookAtRest(c change) (look string) {
	h.T.Helper()
	previous := ""
	if !within(time.Minute, func() bool { previous, look = look, h.look(c); return look == previous }) {
		h.T.Fatalf("the server does not hold still:\n%s", cmp.Diff(previous, look))
	}
	return look
}

func (h serverHost) mustLookLike(want string, c change, when string) {
	h.T.Helper()
	if got := ""; !within(30*time.Second, func() bool { got = h.look(c); return got == want }) {
		h.T.Fatalf("%s, the server differs from its restarted twin (-twin +server):\n%s", when, cmp.Diff(want, got))
	}
}

// try applies and destroys one change, beside a twin that got the change by hand and a restart.
func (h serverHost) try(c change) outcome {
	versions := h.versionsOf(c)
	restore := h.writeByHand(versions)
	defer restore()
	h.restart()
	twin := h.lookAtRest(c)
	restore()
	h.restart()
	original := h.lookAtRest(c)
	if twin == original {
		h.T.Fatalf("the setting shows nowhere:\n%s", twin)
	}

	refusal := h.apply(scrollOf(versions))
	if refusal != "" {
		h.applyCured(scrollOf(versions), refusal)
	}
	h.mustLookLike(twin, c, "after the apply")
	h.Destroy()
	h.mustAnswer("after the destroy")
	asksForRestart := strings.Contains(refusal, "restart_on = ")
	if !asksForRestart && !h.isRestarted() {
		h.mustLookLike(original, c, "after the destroy")
	}
	switch {
	case refusal == "":
		return loaded
	case c.isCommon, !asksForRestart && !h.isNeverUnasked:
		h.T.Fatalf("golem refuses a change that needs no trigger:\n%s", refusal)
	case !asksForRestart || !h.canReload():
		return refused
	}
	h.restart()
	h.writeByHand(versions)
	if h.loadByHand() && within(3*time.Second, func() bool { return h.look(c) == twin }) {
		h.T.Logf("the refusal is needless:\n%s", refusal)
		return refusedNeedlessly
	}
	return refused
}

func (h serverHost) canReload() bool {
	return h.succeeds(`systemctl show --value --property=CanReload $UNIT | grep -x yes`)
}

// isRestarted reports whether golem's unasked action is a restart, which a destroy omits.
func (h serverHost) isRestarted() bool { return unaskedActions(h.T)[h.name] == "restart" }

var tableRow = regexp.MustCompile(`(?m)^\| ([^|]+) \| (reload|restart) \|`)

// unaskedActions returns the manual's table of servers, which is made from their descriptions.
func unaskedActions(t testing.TB) map[string]string {
	t.Helper()
	page, err := os.ReadFile("../../docs/effect.md")
	if err != nil {
		t.Fatal(err)
	}
	actions := map[string]string{}
	for _, row := range tableRow.FindAllStringSubmatch(string(page), -1) {
		actions[row[1]] = row[2]
	}
	return actions
}

func TestEachServerWithAnUnaskedActionHasARow(t *testing.T) {
	const leastSettings = 20
	actions := unaskedActions(t)
	if len(actions) == 0 {
		t.Fatal("docs/effect.md has no table of servers")
	}
	for name, action := range actions {
		at := slices.IndexFunc(servers, func(s server) bool { return s.name == name })
		if at < 0 {
			t.Errorf("%s has no row", name)
			continue
		}
		s := servers[at]
		if s.source == "" || (action == "reload" && len(s.settings) < leastSettings) { // a restarted server is its own twin
			t.Errorf("%s has %d settings, from %q", name, len(s.settings), s.source)
		}
		if !s.isNeverUnasked && !slices.ContainsFunc(s.trials, func(tr trial) bool { return tr.loss == "" }) {
			t.Errorf("no trial proves that golem's %s of %s is harmless", action, name)
		}
	}
}
