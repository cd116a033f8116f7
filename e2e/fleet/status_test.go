package fleet

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"golem/e2e/internal/harness"
)

// A scrollStatus is a scroll of golem status --json.
type scrollStatus struct {
	Revision      int
	Commit        string
	MatchesCommit string `json:"matches_commit"`
	LastRun       struct {
		At      time.Time
		Outcome string
	} `json:"last_run"`
}

// status returns the only scroll of a host's status, which must fit its schema.
func (o *office) status(code int, host string) scrollStatus {
	o.T.Helper()
	text := o.there(code, host, "status", "--json").Stdout
	harness.NewValidator().Fits(o.T, "status.schema.json", text)
	var doc struct{ Scrolls []scrollStatus }
	if err := json.Unmarshal([]byte(text), &doc); err != nil || len(doc.Scrolls) != 1 {
		o.T.Fatalf("want one scroll: %v\n%s", err, text)
	}
	return doc.Scrolls[0]
}

// timer applies the repository on web1 itself.
func (o *office) timer(code int, args ...string) harness.Answer {
	o.T.Helper()
	return o.there(code, "web1", append([]string{"apply", "--auto-approve", "--quiet", o.repo}, args...)...)
}

// appliedTree is an office whose host web1 has oneScroll.
func appliedTree(t *testing.T) *office {
	t.Helper()
	o := newOffice(t, "web1")
	o.files("main.hcl", oneScroll)
	o.timer(0)
	return o
}

func widest(text string) (columns int) {
	for line := range strings.Lines(text) {
		columns = max(columns, utf8.RuneCountInString(strings.TrimRight(line, "\r\n")))
	}
	return columns
}

// lastRanAt moves the last run of web1 in time.
func (o *office) lastRanAt(at time.Time) {
	o.T.Helper()
	stamps, _ := filepath.Glob(o.Dir + "/hosts/web1/state/planroom.db.status/run-*")
	if len(stamps) != 1 {
		o.T.Fatalf("the stamps are %q", stamps)
	}
	o.Must(os.Chtimes(stamps[0], at, at))
}

func TestStatusTellsAStoppedTimerFromOneWithNothingToDo(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	o.timer(0)
	monthAgo := time.Now().Add(-30*24*time.Hour - time.Hour)
	o.lastRanAt(monthAgo)
	o.there(0, "web1", "plan", o.repo)
	harness.Says(t, o.there(0, "web1", "status").Stdout, "one@1 ok 30d ago")
	o.timer(0)
	if s := o.status(0, "web1"); s.Revision != 1 || s.LastRun.Outcome != "unchanged" || !s.LastRun.At.After(monthAgo) {
		t.Errorf("after a run with nothing to do: %+v", s)
	}
	o.there(0, "web1", "destroy", "--auto-approve", o.repo)
	harness.Says(t, o.there(0, "web1", "status").Stdout, "No scroll is applied here.")
}

func TestAFailedRunShowsUntilAWholeRunSucceeds(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	o.Write("hosts/web1/hook", "! grep -q bad tree/etc/one || exit 1")
	o.timer(3, "--var", "v=bad")
	o.timer(0, "--target", "file:/etc/one")
	if s := o.status(3, "web1"); s.Revision != 2 || s.LastRun.Outcome != "rolled_back" {
		t.Errorf("after a bad release: %+v", s)
	}
	harness.Says(t, o.there(3, "web1", "status").Stdout, "→ golem show --name one")
	o.timer(3, "--var", "v=bad", "--no-repeat")
	harness.Says(t, o.there(3, "web1", "status").Stdout, "--again")
	o.timer(0)

	o.files("main.hcl", "file {")
	o.there(1, "web1", "apply", o.repo) // a person sees this mistake
	o.status(0, "web1")
	o.timer(1)
	said := o.there(3, "web1", "status").Stdout
	harness.Says(t, said, "one: the last apply failed:")
	harness.Says(t, said, "main.hcl")
}

func TestTheTimersBrokenScrollShowsAfterARunFromElsewhere(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	o.apply(0, "web1", "--var", "v=2")
	o.files("main.hcl", "file {")
	o.timer(1)
	harness.Says(t, o.status(3, "web1").LastRun.Outcome, "failed")
}

func TestAFailedRunOfAScrollWithoutARevisionShowsUntilTheNextApply(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	for _, wrongPath := range []string{"typo", "."} {
		o.there(1, "web1", "apply", "--auto-approve", wrongPath)
		o.status(0, "web1")
	}
	for text, cause := range map[string]string{"file {": "main.hcl", `file "/etc/one" { content = "" }`: "another scroll"} {
		o.Write("new/main.hcl", text)
		o.there(1, "web1", "apply", "--auto-approve", o.Dir+"/new")
		harness.SaysAll(t, o.want(3, "web1", "status").Stdout, "the last apply failed:", cause)
		o.timer(0)
		o.status(0, "web1")
	}
}

func TestAClockThatJumpedIsNamedAndHidesNoRun(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	o.timer(0)
	o.lastRanAt(time.Now().AddDate(1, 0, 0))
	harness.Says(t, o.there(0, "web1", "status").Stdout, "the last run lies in the future")
	o.Write("hosts/web1/hook", "rm hook; kill -9 $PPID")
	o.Finish(o.local("web1", "apply", "--auto-approve", "--var", "v=2", o.repo))
	harness.Says(t, o.there(3, "web1", "status").Stdout, "the last apply was interrupted, and is not cleaned up → golem recover")
	o.there(0, "web1", "recover")
	if s := o.status(3, "web1"); s.LastRun.Outcome != "recovered" {
		t.Errorf("after a recovery: %+v", s)
	}
}

func TestStatusOfAHostWithoutAJournalMakesNone(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	harness.Says(t, o.there(0, "web1", "status").Stdout, "No scroll is applied here.")
	harness.Says(t, o.there(0, "web1", "resume").Stdout, "not paused")
	if _, err := os.Lstat(o.Dir + "/hosts/web1/state"); err == nil {
		t.Error("the journal's directory was made")
	}
	o.Write("hosts/web1/state/planroom.db", strings.Repeat("no database", 1000))
	o.there(1, "web1", "status")
	harness.Says(t, o.there(0, "web1", "status", "--prometheus").Stdout, "golem_up 0")
}

func TestStatusAndPauseNeedNoLock(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	o.Write("hosts/web1/hook", "rm hook; "+pauses)
	run := o.local("web1", "apply", "--auto-approve", "--var", "v=2", o.repo)
	term := o.atTerminal(run)
	o.await("hosts/web1/paused")
	harness.Says(t, o.there(0, "web1", "status").Stdout, "another golem is running")
	harness.Says(t, o.there(0, "web1", "pause", "now").Stderr, "golem is running")
	o.Write("hosts/web1/go", "")
	o.Ends(run, 0, term.Shown)
}

func TestStatusShowsNoSecretOfAFailedRunOrCheck(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("main.hcl", strings.Replace(oneScroll, `default = "1"`, "sensitive = true", 1))
	const applied, rolledBack = "0ld-Secret-Value", harness.TheSecret
	o.timer(0, "--var", "v="+applied)
	o.Write("hosts/web1/hook", `echo "refused $(cat tree/etc/one) $(head -c -1 tree/etc/one | base64)" >&2; exit 1`)
	o.timer(3, "--var", "v="+rolledBack)
	said := o.there(3, "web1", "status", "--json").Stdout + o.want(3, "web1", "status").Stdout
	o.Must(os.RemoveAll(o.Dir + "/hosts/web1/state/planroom.db.status")) // now the cause comes from the journal
	said += o.there(3, "web1", "status").Stdout + o.there(0, "web1", "status", "--prometheus").Stdout
	harness.Says(t, said, "refused (sensitive value)")
	harness.Hides(t, applied, said)
	harness.Hides(t, rolledBack, said)
}

func TestTheFleetAtAGlanceHasTheWorstFirst(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.apply(0, three)
	o.Must(os.Remove(o.repo + "/main.hcl"))
	harness.Says(t, o.want(0, three, "status").Stdout, "OK: 3 hosts.")
	o.Write("hosts/web2/tree/etc/one", "by hand")
	o.Write("hosts/db1/broken", "")
	said := o.want(3, three+",away", "status").Stdout
	var rows []string
	for _, line := range strings.Split(said, "\n")[1:5] {
		rows = append(rows, strings.Fields(line)[:3]...)
	}
	harness.Says(t, strings.Join(rows, " "), "away - no db1 one@1 check web2 one@1 drift web1 one@1 ok")
	harness.Says(t, said, "web2 (one): file:/etc/one changed on the host → golem --on web2 --state state/planroom.db --root tree plan --drift --name one")
	harness.Says(t, said, "Not OK: 3 of 4 hosts.")
	o.has("web2", "etc/one", "by hand")

	hosts := hostResults(t, o.want(3, "web1,away", "status", "--json"))
	harness.NewValidator().Fits(t, "status.schema.json", string(hosts[0].Result))
	harness.Says(t, hosts[1].Failures[0].Cause, "Could not resolve hostname")
	metrics := o.want(0, "web2,away", "status", "--prometheus").Stdout
	harness.Says(t, metrics, `golem_up{host="web2"} 1 golem_up{host="away"} 0`)
	harness.Says(t, metrics, `golem_drifted_glyphs{host="web2",scroll="one"} 1`)
}

func TestReportReadsTheJSONOfAFleet(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.Write("plans.json", o.want(0, "web1,web2", "plan", "--json").Stdout)
	harness.Says(t, o.Want(0, "report", "plans.json").Stdout, "web1 one@0 planned 1 - web2 one@0 planned 1")
	a := o.apply(3, "web1,away", "--json")
	o.Write("runs.json", a.Stderr+a.Stdout)
	said := o.Want(3, "report", "runs.json").Stdout
	harness.Says(t, said, "web1 one@1 done")
	harness.Says(t, said, "away - not reached")
}

func TestAPlanNamesTheScrollThatAMovedHostKeeps(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("one/main.hcl", oneScroll, "two/main.hcl", `file "/etc/two" { content = "2" }`, "golem.hosts.hcl", `host "web1" { scroll = "./one" }`)
	saysNot(t, o.apply(0, "web1").Stdout, "also has")
	saysNot(t, o.want(0, "web1", "plan", "two").Stdout, "also has")
	o.files("golem.hosts.hcl", `host "web1" { scroll = "./two" }`)
	harness.Says(t, o.apply(0, "web1").Stdout, `The host also has the scroll "one", which stays.`)
	o.has("web1", "etc/one", "1\n")
}

func TestStatusNamesAJournalOverOneGiBWithTheCommandThatShrinksIt(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	blob := o.Dir + "/hosts/web1/state/planroom.db.blobs/aa/" + strings.Repeat("a", 64)
	o.Must(os.MkdirAll(filepath.Dir(blob), 0o700))
	o.Must(os.WriteFile(blob, nil, 0o600))
	wantNoNote := func() {
		t.Helper()
		if said := o.there(0, "web1", "status").Stdout; strings.Contains(said, "journal") {
			t.Errorf("status names a small journal:\n%s", said)
		}
	}
	o.Must(os.Truncate(blob, 1000<<20))
	wantNoNote()
	o.Must(os.Truncate(blob, 1<<30))
	said := o.there(0, "web1", "status").Stdout
	harness.Says(t, said, "the journal takes 1.1 GB")
	harness.Says(t, said, "golem state prune --keep 7d")
	o.there(0, "web1", "state", "prune", "--keep", "7d")
	wantNoNote()
}
