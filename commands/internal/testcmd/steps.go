package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/commands/internal/command"
	"golem/commands/internal/fleet"
	"golem/commands/internal/remote"
	"golem/commands/internal/sandbox"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A test tries one scroll in one container.
type test struct {
	env      *command.Env
	opts     *options
	current  *version
	commit   fleet.Commit // zero without --from
	untested []skipped    // the other hosts with this scroll
	earlier  *version     // nil without --from
	err      error        // why this scroll cannot be tested; the other tests go on

	container *sandbox.Container
	session   *fleet.Session
	report    *report

	earlierRevision, revision int
}

// A step is one line of the report. An error of run means that the test cannot run, and not that the scroll is wrong.
type step struct {
	name string
	run  func(context.Context) (outcome, error)
}

// An outcome is the result of a step, with a few words for its line.
type outcome struct {
	fleet.Result
	summary string
}

func passed(summary string) outcome { return outcome{fleet.Result{Succeeded: true}, summary} }

// judge returns the outcome of a command, with the summary that fits its result.
func judge(r fleet.Result, ifPassed, ifFailed string) outcome {
	if r.Succeeded {
		return outcome{r, ifPassed}
	}
	return outcome{r, ifFailed}
}

func (t *test) steps() []step {
	setUp := []step{{"image", t.prepareImage}, {"boot", t.boot}, {"packages", t.providePackages}}
	change := []step{
		{"apply", t.apply},
		{"plan", t.wantEmptyPlan(t.current, "a second apply would change the host again")},
		{"restart", t.restart},
		{"check", t.check},
		{"plan", t.wantEmptyPlan(t.current, "the restart has undone a part of the scroll")},
	}
	if t.earlier != nil {
		change = slices.Concat([]step{{"from", t.applyEarlier}}, change, []step{
			{"rollback", t.rollback},
			{"check", t.check},
			{"plan", t.wantEmptyPlan(t.earlier, "the rollback has not restored the commit")},
		})
	}
	return slices.Concat(setUp, change, []step{{"destroy", t.destroy}})
}

// run runs the test, and removes or keeps its container. An error means that no test can run.
func (t *test) run(ctx context.Context, podman *sandbox.Podman) (err error) {
	if t.container, err = podman.NewContainer(ctx, t.opts.network); err != nil {
		return err
	}
	if t.opts.from.IsSet {
		t.earlier, t.err = t.current.atCommit(ctx, t.commit, t.container.TempDir())
	}
	if t.err == nil {
		err = t.runSteps(ctx)
	}
	hasRun := err == nil && t.err == nil && !t.report.LeftOut
	if hasRun && t.opts.keep {
		t.report.Container = t.container.Name
		err = t.container.Keep(ctx)
	} else {
		err = errors.Join(err, t.container.Remove(ctx))
	}
	if err != nil || !hasRun {
		return cmp.Or(err, ctx.Err())
	}
	return t.report.finish(slices.Concat(t.current.skipped, t.current.part.skipped, t.untested))
}

// runSteps stops at the first step that fails.
func (t *test) runSteps(ctx context.Context) error {
	f := &fleet.Fleet{
		Hosts:   []*fleet.Host{{Name: t.current.hostName(), Exec: t.container.ExecCommand()}},
		Version: t.env.Version, Screen: remote.NewScreen(t.env.UI),
	}
	if t.env.UI.JSON {
		f.Command.Format = fleet.JSON
	}
	t.session = f.OpenSession()
	defer t.session.Close()
	if err := t.report.begin(); err != nil {
		return err
	}
	for _, s := range t.steps() {
		start, stopProgress := time.Now(), t.session.ShowProgress(s.name)
		o, err := s.run(ctx)
		stopProgress()
		if err := cmp.Or(ctx.Err(), err); err != nil || t.err != nil {
			return err
		}
		if t.current.part.isEmpty {
			return t.report.leaveOut()
		}
		if err := t.report.add(s.name, o, time.Since(start), t.adviceFor(o)); err != nil || !o.Succeeded {
			return err
		}
	}
	return nil
}

// adviceFor returns the advice for a step that may have failed because of the test's limits, or "".
func (t *test) adviceFor(o outcome) string {
	if o.Succeeded {
		return ""
	}
	if advice := connectionAdvice(fmt.Sprintln(o.Text, string(o.JSON), o.Err), t.current.inventoryHosts()); advice != "" && !t.opts.network {
		return advice
	}
	return t.current.secrets.advice()
}

// versions returns the versions that the container runs, the current one first.
func (t *test) versions() []*version {
	if t.earlier == nil {
		return []*version{t.current}
	}
	return []*version{t.current, t.earlier}
}

func (t *test) prepareImage(ctx context.Context) (outcome, error) {
	base := cmp.Or(t.opts.image.Value, sandbox.DefaultImage)
	isNew, err := t.container.PrepareImage(ctx, base)
	if isNew {
		return passed(base + ", prepared for all later tests"), err
	}
	return passed(base), err
}

func (t *test) boot(ctx context.Context) (outcome, error) {
	id, summary := identityOf(t.versions()), "without a network"
	if t.opts.network {
		summary = "with a network"
	}
	var own []string
	for _, ip := range id.Own {
		own = append(own, ip.String())
	}
	if len(own) > 0 {
		summary += ", as " + port.AndList(own)
	}
	return passed(summary), t.container.Boot(ctx, id)
}

// providePackages downloads the packages of both versions.
func (t *test) providePackages(ctx context.Context) (outcome, error) {
	var requests []sandbox.Request
	if requests, t.err = t.listPackages(ctx); t.err != nil || t.current.part.isEmpty {
		return outcome{}, nil
	}
	requests = slices.Compact(slices.Sorted(slices.Values(requests)))
	origin, err := t.container.ProvidePackages(ctx, requests)
	if len(requests) == 0 {
		return passed("none"), err
	}
	return passed(fmt.Sprintf("%d, %s", len(requests), origin)), err
}

// listPackages loads both versions with the container's facts, and returns the downloads that they need.
func (t *test) listPackages(ctx context.Context) (requests []sandbox.Request, err error) {
	for _, v := range t.versions() {
		scroll, err := t.session.Load(ctx, v.load)
		if err == nil && v == t.current {
			err = t.opts.selection.checkAll(scroll)
		}
		if err != nil || t.current.part.isEmpty {
			return nil, err
		}
		if v.part.isEmpty {
			return nil, port.WithHint(fmt.Sprintf("read the commit %.8s: --target and --exclude select nothing in it", t.commit.ID), "leave out --from to test a new part")
		}
		if err := t.container.MakeDirs(ctx, v.mountPoints); err != nil { // a plain directory stands in for each skipped mount
			return nil, err
		}
		for _, g := range v.part.picks.Of(scroll.Glyphs()) {
			more, err := t.requestsFor(ctx, g)
			if err != nil {
				return nil, fmt.Errorf("read the package of %s: %w", g.Key, err)
			}
			requests = append(requests, more...)
		}
	}
	return requests, nil
}

// requestsFor returns the downloads that a glyph needs.
func (t *test) requestsFor(ctx context.Context, g *scrolls.Glyph) ([]sandbox.Request, error) {
	switch version := text(g, "version"); {
	case g.Kind != "apt" || text(g, "ensure") == "absent":
		return nil, nil
	case version == "latest":
		return []sandbox.Request{sandbox.PackageRequest(text(g, "name"), "")}, nil
	case g.Attrs["source"] == nil:
		return []sandbox.Request{sandbox.PackageRequest(text(g, "name"), version)}, nil
	case !filepath.IsAbs(g.Files["source"]): // the source is a URL, or a file on the host
		return nil, nil
	}
	deb, err := os.Open(g.Files["source"])
	if err != nil {
		return nil, err
	}
	defer deb.Close()
	return t.container.DependencyRequests(ctx, deb)
}

func changes(r fleet.Result) string { return plan.Count(r.Run.Changes, "change", "changes") }

// applyEarlier accepts a change that is not in effect, since the tested change may be its mend.
func (t *test) applyEarlier(ctx context.Context) (outcome, error) {
	r := t.session.Run(ctx, t.earlier.load, "apply", t.earlier.withSelection("--auto-approve")...)
	t.earlierRevision = r.Run.Revision
	commit := fmt.Sprintf("commit %.8s", t.commit.ID)
	return judge(r, commit+", "+changes(r), commit+" does not apply"), nil
}

func (t *test) apply(ctx context.Context) (outcome, error) {
	r := t.session.Run(ctx, t.current.load, "apply", t.current.withSelection("--auto-approve")...)
	t.revision = r.Run.Revision
	if r.Succeeded && r.NotInEffect {
		r.Succeeded = false
		return outcome{r, "a change is not in effect"}, nil
	}
	return judge(r, changes(r), "the scroll does not apply"), nil
}

func (t *test) wantEmptyPlan(v *version, otherwise string) func(context.Context) (outcome, error) {
	return func(ctx context.Context) (outcome, error) {
		r := t.session.Run(ctx, v.load, "plan", v.withSelection("--detailed-exitcode", "--no-cache")...)
		if r.Err != nil {
			return outcome{r, "the scroll cannot be planned"}, nil
		}
		return judge(r, "no changes", otherwise), nil
	}
}

func (t *test) restart(ctx context.Context) (outcome, error) {
	t.session.Disconnect()
	if err := t.container.Restart(ctx); err != nil {
		return outcome{fleet.Result{Err: err}, "the host does not boot"}, nil
	}
	failed, err := t.container.BrokenUnits(ctx, t.current.staysUp)
	for _, unit := range failed {
		if !checks.IsIgnored(t.current.ignoredChecks, "unit:"+unit) {
			log, logErr := t.container.UnitLog(ctx, unit)
			err = errors.Join(err, fmt.Errorf("start %s: the unit has failed, or keeps crashing\n%s", unit, strings.ReplaceAll(log, "\t", "    ")), logErr)
		}
	}
	return judge(fleet.Result{Succeeded: err == nil, Err: err}, "no unit has failed", "a unit does not survive the restart"), nil
}

// checkPauses are the waits before the attempts of the checks. A server may answer only some time after systemd has started it.
var checkPauses = []time.Duration{0, time.Second / 2, time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 15 * time.Second, 30 * time.Second}

func (t *test) check(ctx context.Context) (outcome, error) {
	if t.revision == 0 {
		return passed("nothing was applied"), nil
	}
	var r fleet.Result
	for _, pause := range checkPauses {
		select {
		case <-ctx.Done():
			return outcome{}, ctx.Err()
		case <-time.After(pause):
		}
		if r = t.session.Run(ctx, nil, "check"); r.Succeeded || r.Err != nil {
			break
		}
	}
	return judge(r, "no check fails", "a check fails"), nil
}

func (t *test) rollback(ctx context.Context) (outcome, error) {
	if t.revision == t.earlierRevision {
		return passed("the commit has the same scroll"), nil
	}
	r := t.session.Run(ctx, nil, "rollback", "--auto-approve", "--name="+t.current.name, "--to="+strconv.Itoa(t.earlierRevision))
	return judge(r, changes(r), "the change cannot be rolled back"), nil
}

func (t *test) destroy(ctx context.Context) (outcome, error) {
	if t.revision == 0 {
		return passed("nothing was applied"), nil
	}
	if t.earlier != nil && t.earlier.isProtected {
		t.earlier.keepsProtect = false
		if o, err := t.applyEarlier(ctx); err != nil || !o.Succeeded {
			return o, err
		}
	}
	r := t.session.Run(ctx, nil, "destroy", "--auto-approve", "--name="+t.current.name)
	return judge(r, changes(r), "the scroll cannot be undone"), nil
}
