package status

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

func TestAPauseLastsItsTimeEvenIfTheClockJumps(t *testing.T) {
	journal, began := t.TempDir()+"/golem/planroom.db", NormalizeTime(time.Now())
	hostAt := func(boot string, uptime time.Duration) *host.Host {
		return &host.Host{Boot: func() string { return boot }, Clock: func() time.Duration { return uptime }}
	}
	if err := WritePause(journal, hostAt("first", 0), plan.Pause{At: began, Until: began.Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		boot          string
		uptime, clock time.Duration
		isPaused      bool
	}{
		{"first", 59 * time.Minute, 59 * time.Minute, true},
		{"first", time.Hour, time.Hour, false},
		{"first", time.Minute, 100 * time.Hour, true},
		{"first", 2 * time.Hour, -100 * time.Hour, false},
		{"second", time.Minute, 30 * time.Minute, true},
		{"second", time.Minute, 2 * time.Hour, false},
	} {
		if got := ReadPause(journal, hostAt(c.boot, c.uptime), began.Add(c.clock)); (got != nil) != c.isPaused {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestADamagedPauseStillPauses(t *testing.T) {
	journal := t.TempDir() + "/planroom.db"
	if err := os.WriteFile(journal+state.PauseSuffix, []byte(`{"rea`), 0o600); err != nil {
		t.Fatal(err)
	}
	if ReadPause(journal, &host.Host{}, time.Now()) == nil {
		t.Error("the host is not paused")
	}
}

func TestTwoHundredHostsFitEightyColumnsAndTheirProblemsOneScreen(t *testing.T) {
	now := time.Now()
	var hosts []*Host
	for i := range 200 {
		h := &Host{Name: fmt.Sprintf("web%d.fra", i), Time: now, Upgrades: &UpgradeCounts{Waiting: i, Security: i % 2}, Reboot: []string{fmt.Sprint("kernel ", i)}}
		h.Scrolls = []Scroll{{
			Name: "webshop", Revision: 1000 + i, MatchesCommit: strings.Repeat("a", 40) + "-dirty", AppliedBy: "deploy@runner.example.org", AppliedAt: now.Add(-3000 * time.Hour),
			LastRun: Run{At: now, Command: "apply", Failed: i >= 100, Cause: strings.Repeat("long ", 30)}, Drift: []Finding{{Name: fmt.Sprint("file:/", i)}},
		}}
		h.DeriveProblems()
		hosts = append(hosts, h)
	}
	var b strings.Builder
	if err := PrintFleet(plan.NewPrinter(&b, plan.Style{Width: 80}), hosts, func(next string, _ []int) string { return next }); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(b.String(), "\n")
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("too wide: %s", line)
		}
	}
	if first := strings.Join(strings.Fields(lines[1]), " "); first != "web100.fra webshop@1100 failed, drift now aaaaaaa* 125d ago deploy" {
		t.Errorf("the first row is %q", first)
	}
	if rest := lines[201:]; len(rest) > 25 || !strings.Contains(b.String(), "and 195 more") {
		t.Errorf("below the table:\n%s", strings.Join(rest, "\n"))
	}
}

func TestAFinishedRunCountsAsFailedIfItMadeTheHostWorse(t *testing.T) {
	rev := &state.Revision{Lineage: "web", Number: 2, Outcome: state.Settled}
	reboot := func(revision int) []apply.Reboot {
		return []apply.Reboot{{Lineage: "web", Revision: revision, Failures: []string{"unit:app.service"}}}
	}
	if LastRun(nil, rev, reboot(1)).Failed || !LastRun(nil, rev, reboot(2)).Failed {
		t.Error("only the revision's own reboot may fail it")
	}
	rev.Leaves = []state.LeafOutcome{{Outcome: state.Settled, Worse: []string{"config:sshd"}}}
	if r := LastRun(nil, rev, nil); !r.Failed || r.Cause != "it broke config:sshd" {
		t.Errorf("got %+v", r)
	}
}

func TestAFailedRunOfANewScrollMarksNoOtherScrollAsFailed(t *testing.T) {
	h := &Host{Scrolls: []Scroll{{Name: "web"}, {Name: "db", LastRun: Run{Failed: true}}}, FailedFirstRun: &Run{Command: "apply", Failed: true}}
	h.DeriveProblems()
	var got []string
	for _, r := range h.rows() {
		got = append(got, r.cells[0]+" "+r.cells[1])
	}
	if want := "web@0 ok, db@0 failed, - failed"; strings.Join(got, ", ") != want || h.OK {
		t.Errorf("the rows are %q, want %s", got, want)
	}
}

func TestTheStateOfAScrollNamesEachKindOfItsProblems(t *testing.T) {
	h := &Host{Scrolls: []Scroll{{Name: "web"}}}
	for _, kind := range []ProblemKind{Check, Unit, Drift} {
		h.AddProblem(kind, "web", "", "")
	}
	if got, want := h.rows()[0].cells[1], "check, unit, drift"; got != want {
		t.Errorf("the state is %q, want %q", got, want)
	}
}
