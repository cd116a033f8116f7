package commands

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/plan"
	"golem/plan/unchanged"
	"golem/reconcilers"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

func noCacheFlag() cli.Flag {
	return &cli.BoolFlag{Name: "no-cache", Usage: "look at everything, even if nothing has changed"}
}

// A watch notes all that an apply reads, in case it finds nothing to do.
type watch struct {
	mu     sync.Mutex
	memory unchanged.Memory
}

func (w *watch) note(path string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.memory.Inputs = append(w.memory.Inputs, path)
}

// ordinary says whether the command plans a whole scroll as any other run of it would. Only such a plan is remembered.
func (s *session) ordinary() bool {
	if slices.ContainsFunc([]string{"no-cache", "no-observe", "destroy", "reboot"}, s.Bool) || s.String("out") != "" || s.Duration("confirm-within") != 0 ||
		len(s.StringSlice("target"))+len(s.StringSlice("exclude")) > 0 || slices.ContainsFunc(s.StringSlice("var-file"), isPipe) {
		return false
	}
	asks := s.Bool("json") && !s.Bool("auto-approve") // which is a mistake of an apply, whatever there is to do
	isOfScroll := !upgrades(s.Command) && s.Args().Len() <= 1 && !plan.IsSaved(s.Args().First())
	return isOfScroll && (s.Name == "plan" || (s.Name == "apply" && !asks))
}

// unchanged returns the plan with nothing to do that an earlier apply made, if all that it was made of is as it was. Else it
// returns nil, and the host knows what that apply read of files.
func (s *session) unchanged(ctx context.Context) *plan.Plan {
	if !s.ordinary() {
		return nil
	}
	if _, err := s.readInventory(ctx); err != nil {
		return nil
	}
	file, key, err := s.memory()
	if err != nil {
		return nil
	}
	text, known := unchanged.Recall(ctx, file, key, s.journal, s.host)
	if s.host.Known = known; text == nil {
		return nil
	}
	p, err := plan.TellNothing(text)
	if err != nil {
		return nil
	}
	return p
}

// watching begins to note what the run reads.
func (s *session) watching() {
	if !s.ordinary() {
		return
	}
	s.watch = &watch{memory: unchanged.Memory{Began: time.Now(), Journal: s.journal, Host: s.host}}
	s.host.Trace = &host.Trace{}
}

// stopWatching ends the notes of a run that has something to do.
func (s *session) stopWatching() {
	// Some plans need a command first, like apt-get update for version = "latest". A memory would keep the next apply from it.
	s.plansAgain = s.watch != nil && !s.host.Trace.Changed()
	s.watch, s.host.Trace = nil, nil
}

// remember leaves a memory for later runs after an apply that went well. What cannot be remembered is planned anew: that is no
// error.
func (s *session) remember(ctx context.Context, scroll *scrolls.Scroll, report *apply.Report) {
	switch {
	case scroll == nil || report.Plan == nil || report.Recovered != nil || report.Partial():
	case s.watch != nil:
		s.saveMemory(scroll, report.Plan)
	case s.plansAgain && s.job == nil && report.Plan.Traced() && plainBlocks(scroll) && len(scroll.Glyphs()) >= worthPlanningAgain:
		s.planAgain(ctx)
	}
}

// worthPlanningAgain is the number of glyphs from which a memory saves a later run more time than it takes to make.
var worthPlanningAgain = 100

// planAgain makes the plan that the next run would make, and remembers it if it is empty (ADR 0061). It loads the scroll and
// opens the host anew, so that its notes have everything that the plan rests on.
func (s *session) planAgain(ctx context.Context) {
	fresh, err := openAt(s.String("root"), s.journal)
	if err != nil {
		return
	}
	defer fresh.host.Close() //nolint:errcheck // the memory is only a short cut, and the next run clears what stays
	fresh.app, fresh.Command, fresh.host.Known = s.app, s.Command, s.host.Known
	if fresh.host.Wait(ctx, host.Tick) != nil { // until the times of the files that were just written are reliable
		return
	}
	fresh.watching()
	if _, err := fresh.readInventory(ctx); err != nil {
		return
	}
	g, err := fresh.goal(ctx, "plan", false)
	if err != nil {
		return
	}
	if p, err := fresh.plan(ctx, g); err == nil && ctx.Err() == nil {
		fresh.saveMemory(g.scroll, p)
	}
}

// saveMemory saves a plan with the run's notes, if it has nothing to do.
func (s *session) saveMemory(scroll *scrolls.Scroll, p *plan.Plan) {
	text, ok := p.Nothing()
	if !ok || !plainBlocks(scroll) {
		return
	}
	file, key, err := s.memory()
	if err != nil {
		return
	}
	m := &s.watch.memory
	m.Key, m.Plan = key, text
	_ = m.Save(file)
}

// plainBlocks says whether a scroll has only blocks that are made of what was noted. A kind says that of itself; a plan asks it.
func plainBlocks(scroll *scrolls.Scroll) bool {
	known := []string{"scroll", "variable", "locals", "output", "policy", "retention", "adopt", "check", "precondition"}
	for name := range scroll.BlockTypes() {
		if !slices.Contains(known, name) && reconcilers.KindOf(name) == nil {
			return false
		}
	}
	return true
}

// memory returns where a run that found nothing to do is remembered, and a key that stands for all that its plan depends on
// and that is no file.
func (s *session) memory() (file string, key [32]byte, err error) {
	scroll, err := scrolls.Abs(s.Args().First())
	if err != nil {
		return "", key, err
	}
	name := sha256.Sum256([]byte(scroll + "\x00" + s.String("name")))
	golem, err := os.Executable()
	if err != nil {
		return "", key, err
	}
	var st unix.Stat_t
	if err := unix.Stat(golem, &st); err != nil {
		return "", key, err
	}
	groups, err := os.Getgroups()
	if err != nil {
		return "", key, err
	}
	var loadedWith any // what the scroll is made of, beside files
	if s.job != nil {
		loadedWith = sha256.Sum256(s.job.Packed())
	} else if s.inventory != nil {
		loadedWith = s.inventory.Digest
	}
	o := s.options()
	text, err := json.Marshal([]any{
		version, host.StatOf(&st), os.Geteuid(), os.Getegid(), groups, s.journal, o.Machine, o.Root, s.host.Root, scroll, s.inputs(scroll), s.String("identity"), os.Getenv("PATH"),
		facts.Of(s.host), loadedWith,
	})
	return filepath.Join(s.journal+state.UnchangedSuffix, hex.EncodeToString(name[:8])), sha256.Sum256(text), err
}

// tellUnchanged is an apply that has nothing to do.
func (s *session) tellUnchanged(p *plan.Plan) error {
	events := s.newDisplay(s.Bool("quiet"), s.Bool("json"))
	defer events.Close()
	report := apply.Nothing(p)
	s.report = report
	return errors.Join(s.concludeJob(events, report, nil), events.Report(report))
}
