package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/remote"
	"golem/commands/testcmd/sandbox"
	"golem/internal/phrases"
	"golem/scrolls"
)

// A test tries the scrolls of one host in one container.
type test struct {
	env      *command.Env
	opts     *options
	current  []*version   // in the inventory's order
	commit   fleet.Commit // zero without --from
	untested []skipped    // the other hosts with this scroll
	earlier  []*version   // those of the scrolls that the commit of --from has
	err      error        // why this scroll cannot be tested; the other tests go on

	container *sandbox.Container
	session   *fleet.Session
	report    *report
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
	if len(t.earlier) > 0 {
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
		t.err = t.readCommit(ctx)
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
	var all []skipped
	for _, v := range t.current {
		if v.part.isEmpty {
			all = append(all, skipped{"scroll " + v.name, "--target or --exclude leaves it out"})
		} else {
			all = slices.Concat(all, v.skipped, v.part.skipped)
		}
	}
	return t.report.finish(append(all, t.untested...))
}

// readCommit sets t.earlier.
func (t *test) readCommit(ctx context.Context) error {
	exported, err := t.commit.Export(ctx, t.container.TempDir())
	if err != nil {
		return err
	}
	for _, v := range t.current {
		if v.earlier, err = v.atCommit(ctx, t.commit, exported); err != nil {
			return err
		}
		if v.earlier != nil {
			t.earlier = append(t.earlier, v.earlier)
		}
	}
	if len(t.earlier) == 0 {
		return phrases.WithHint(fmt.Sprintf("read the commit %.8s: it has no %s", t.commit.ID, t.current[0].path), "leave out --from to test a new scroll")
	}
	return nil
}

// selected returns the versions in which --target and --exclude select something, also in the working directory.
func selected(versions []*version) []*version {
	return slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return cmp.Or(v.successor, v).part.isEmpty })
}

// runSteps stops at the first step that fails.
func (t *test) runSteps(ctx context.Context) error {
	f := &fleet.Fleet{
		Hosts:   []*fleet.Host{{Name: t.current[0].hostName(), Exec: t.container.ExecCommand()}},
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
		if len(selected(t.current)) == 0 {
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
	if advice := connectionAdvice(fmt.Sprintln(o.Text, string(o.JSON), o.Err), t.current[0].inventoryHosts()); advice != "" && !t.opts.network {
		return advice
	}
	advice := ""
	for _, v := range t.current {
		advice = cmp.Or(advice, v.secrets.advice())
	}
	return advice
}

// versions returns the versions that the container runs, the current ones first.
func (t *test) versions() []*version { return slices.Concat(t.current, t.earlier) }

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
		summary += ", as " + phrases.AndList(own)
	}
	return passed(summary), t.container.Boot(ctx, id)
}

// providePackages downloads the packages of both versions.
func (t *test) providePackages(ctx context.Context) (outcome, error) {
	var requests []sandbox.Request
	if requests, t.err = t.listPackages(ctx); t.err != nil || len(selected(t.current)) == 0 {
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
		if v.successor != nil && v.successor.part.isEmpty {
			continue
		}
		scroll, err := t.session.Load(ctx, v.load)
		if isLater := cmp.Or(v.successor, v) != t.current[0]; isLater && errors.As(err, new(*scrolls.Diagnostics)) {
			scroll, err = v.loadAhead(ctx)
		}
		if err == nil && v.successor == nil {
			err = t.opts.selection.checkAll(scroll)
		}
		if err != nil {
			return nil, err
		}
		if v.part.isEmpty && v.successor == nil {
			continue
		}
		if v.part.isEmpty {
			return nil, phrases.WithHint(fmt.Sprintf("read the commit %.8s: --target and --exclude select nothing in it", t.commit.ID), "leave out --from to test a new part")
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
