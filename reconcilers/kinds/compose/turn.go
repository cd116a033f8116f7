package compose

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// A turn holds the working state for planning one project's change. It is stored in port.Turn.Work.
type turn struct {
	*port.Turn
	client
	change
	*view
	ctx context.Context

	glyph       *scrolls.Glyph // the declared glyph, or the one that is removed
	args        arguments
	found, left project // the project before golem, and after the last apply
	approved    *turn   // during an apply, this project's part of the approved plan

	inputs      *inputs
	chooser     *imageChooser
	filePlanner *filePlanner

	data dataChoice // for a checkpoint

	model   *model   // the output of `compose config`, before golem adds log limits
	orphans []string // running services that their own compose files no longer define

	// earlierTurns is the number of the run's changes before this turn.
	earlierTurns int
	// isModules is true if the project moves from or to the compose module of golem 1.2.
	isModules     bool
	hasDockerUnit bool
	// summary replaces the usual reason in the plan.
	summary string
}

func newTurn(ctx context.Context, w *port.World, r port.Request) (_ *turn, err error) {
	t := &turn{Turn: &port.Turn{Request: r, SawBeyond: true}, ctx: ctx}
	t.Work, t.Actions = t, map[string]*action{}
	if len(r.Set) > 0 {
		t.glyph = r.Set[0]
	} else {
		t.glyph = r.OnlyLayer().Glyph
	}
	if r.Planned != nil {
		t.approved, _ = r.Planned.Work.(*turn)
	}
	t.args = argumentsOf(t.glyph.Attrs)
	t.data.list = t.args.checkpoint
	t.found, t.left, err = readRecord(r.Record)
	t.useWorld(w)
	return t, err
}

// useWorld sets up the parts of the turn that look at the host.
func (t *turn) useWorld(w *port.World) {
	t.client, t.view = client{w, t.Resource}, newView(w, t.args.dir)
	t.inputs = &inputs{view: t.view, writers: writerSearch{w: w}}
	t.filePlanner = &filePlanner{view: t.view, change: &t.change, left: &t.left, secretFiles: &t.SecretFiles}
	t.chooser = &imageChooser{client: t.client, change: &t.change, ctx: t.ctx, left: &t.left}
}

func (t *turn) comparison() *comparison {
	return &comparison{change: &t.change, left: t.left, isManaged: t.Record != nil, inputs: t.inputs}
}

// plan works out the change, and completes the port.Turn.
func (t *turn) plan() error {
	at, err := t.w.Resolve(t.args.dir, true)
	if err == nil {
		err = t.w.CheckPlace(at)
	}
	if err != nil {
		return &port.AttrError{Attr: "dir", Summary: "Path cannot be used", Err: err}
	}
	t.dir, t.earlierTurns = at.Real, len(t.w.Earlier)
	present, err := t.presentFiles(t.left.invocation)
	if err == nil {
		err = t.hideSecretFiles(present)
	}
	if err != nil {
		return err
	}
	if len(t.Set) == 0 {
		err = t.planRemoval()
	} else if err = t.planDeclared(); err != nil {
		err = t.leaveToRun(err)
	}
	if errors.Is(err, errDockerStopped) {
		return &port.UnavailableError{Err: err}
	}
	if err != nil {
		return err
	}
	if err := t.checkApproved(); err != nil {
		return err
	}
	t.rememberForTriggers()
	return t.finish()
}

// planDeclared plans a project that the scroll declares.
func (t *turn) planDeclared() error {
	t.inputs.causes, t.isModules, t.Restores = t.findCauses(), t.isModulesProject(), t.pendingRestore() != ""
	t.inputs.plannedPaths = cmp.Or(t.approved, t).inputs.causes.paths
	if t.NoObserve && t.isDeclaredAsBefore() && t.inputs.causes.isEmpty() {
		t.To = t.left
		return nil
	}
	if err := t.observeRunning(); err != nil {
		return err
	}
	if isUnchanged, err := t.isUnchanged(); err != nil || isUnchanged {
		t.To = t.left.withContainers(t.From)
		return err
	}
	m, err := t.defineServices()
	if err != nil {
		return err
	}
	if err := t.planServices(m); err != nil {
		return err
	}
	if err := t.chooser.planImages(); err != nil {
		return err
	}
	if t.Record == nil && !t.isModules {
		t.found = t.From
	}
	if err := cmp.Or(t.planMovedServices(m), t.planCheckpoint(), t.checkVersion1(m), t.checkMajorVersions(m)); err != nil {
		return err
	}
	t.judgeLateFiles()
	if err := t.judgeVolumes(m); err != nil {
		return err
	}
	if warning := t.filePlanner.lostAccessWarning(); warning != "" && t.args.hasSource && !t.w.RollsBack {
		t.warn("source", "%s", warning)
	}
	return cmp.Or(t.checkOtherProjects(), t.checkVariables(m), t.checkMounts(m), t.checkPorts(m), t.checkNetworks(), t.checkExternalNetworks(m))
}

// defineServices computes the definitions of the running services in t.From, and of the wanted ones in t.To.
func (t *turn) defineServices() (m *model, err error) {
	running := discovery{t.client, t.ctx, &t.From}
	if len(t.From.unknownServices()) > 0 {
		if t.orphans, err = running.defineUnknown(t.Record == nil); err != nil {
			return nil, err
		}
	}
	if m, err = t.planProject(); err != nil || m.isVersion1() { // version 1 cannot read the output of a later one
		return m, err
	}
	return m, running.ignoreRewording(t.left, t.To)
}

// planServices chooses the action of each service.
func (t *turn) planServices(m *model) error {
	matched, err := t.matching(t.ctx, m, nil, t.From)
	if err != nil {
		return err
	}
	c := t.comparison()
	c.compareServices(matched)
	if err := errors.Join(t.planRemovedServices(), c.compareInputs(), t.chooser.planImageChanges(m)); err != nil {
		return err
	}
	t.addFollowers()
	return nil
}

// planRemovedServices removes the services that the project no longer has. A service that somebody else started stays,
// unless golem takes the project over and no profile defines that service.
func (t *turn) planRemovedServices() error {
	var everything *model
	for _, name := range t.From.names() {
		_, stays := t.To.Services[name]
		_, wasManaged := t.left.Services[name]
		if stays || (t.Record != nil && !wasManaged) {
			continue
		}
		if !wasManaged && slices.Contains(t.orphans, name) {
			t.warn("", "No compose file defines the service %s, so no undo could bring it back, and golem leaves it. Remove it with docker rm.", name)
			continue
		}
		if t.Record == nil && everything == nil {
			var err error
			if everything, err = t.readModel(t.To.invocation, allProfiles); err != nil {
				return err
			}
		}
		if wasManaged || everything.Services[name] == nil {
			t.act(name, verbRemove, "no longer in the project")
		}
	}
	return nil
}

// planProject computes t.To, and plans its files.
func (t *turn) planProject() (*model, error) {
	l, err := t.planLayout()
	if err != nil {
		return nil, err
	}
	if t.approved != nil && t.approved.earlierTurns == 0 {
		t.model = t.approved.model // nothing has changed since the plan ran `compose config`
	} else if t.model, err = t.readModel(l.invocation, l.profiles); err != nil {
		return nil, err
	}
	t.model.env = l.env
	m, err := t.limitLogs(&l, t.model)
	if err != nil {
		return nil, err
	}
	t.To = m.describe(t.w, l.invocation)
	if err := t.reviewUndeclared(l); err != nil {
		return nil, err
	}
	if t.To.Resolved, err = m.resolved(); err != nil {
		return nil, err
	}
	if err := t.addMountPoints(l, m); err != nil {
		return nil, err
	}
	t.addBackupItem(l)
	t.addUnit(l, m)
	if err := t.filePlanner.planFiles(l.nodes); err != nil {
		return nil, err
	}
	t.inheritUnitLink()
	t.To.Inputs, err = t.inputs.versionsOf(t.To)
	return m, err
}

func (t *turn) isDeclaredAsBefore() bool { return Kind.Same(t.OnlyLayer(), t.glyph) }

// isUnchanged reports whether everything is as the last apply left it. Planning can then skip running compose, which is
// slow.
func (t *turn) isUnchanged() (bool, error) {
	mayChangeImages := t.w.Host.PullsImages || len(t.w.StepsSince(Sort, t.name)) > 0
	hasWorkLeft := t.left.HasSkippedFiles || len(t.left.Unfinished) > 0
	if !t.isDeclaredAsBefore() || mayChangeImages || hasWorkLeft {
		return false, nil
	}
	for name, left := range t.left.Services {
		now := t.From.Services[name]
		isAsLeft := now.hasHash(left.first().Hash) && !now.has(statusDown) && len(now.Containers) >= left.Replicas
		if !isAsLeft && !t.isPrunedJob(t.ctx, name, t.left, t.From) {
			return false, nil
		}
	}
	for _, f := range t.left.Files {
		if now, err := t.look(string(f.Path)); err != nil || t.filePlanner.hasDrifted(f, now) {
			return false, err
		}
	}
	if len(t.inputs.causes.restartKeys) > 0 || t.Restores {
		return false, nil
	}
	if areAsApplied, err := t.inputs.areAsApplied(t.left, t.From, len(t.args.files) == 0); !areAsApplied || err != nil {
		return false, err
	}
	versions, err := t.inputs.versionsOf(t.left)
	if err != nil || !maps.Equal(versions, t.left.Inputs) {
		return false, err
	}
	isInput, err := t.inputs.filter(t.left)
	return err == nil && !slices.ContainsFunc(t.inputs.causes.paths, isInput), err
}

// leaveToRun handles a failure of docker or compose during planning. If an earlier change in the run may fix it, like
// installing docker, only the files are planned now, and the services during the apply. Otherwise it returns an error.
func (t *turn) leaveToRun(cause error) error {
	unknown := port.Unknown{Subject: "services", Err: cause}
	lacksCompose := errors.Is(cause, errNoCompose) || errors.Is(cause, errOldCompose)
	switch {
	case errors.Is(cause, errNoDocker), errors.Is(cause, errDockerStopped), lacksCompose:
		missing := t.missingPrograms(cause)
		for _, program := range missing {
			if err := programs.Await(t.w, t.Turn, program); err != nil {
				return err
			}
		}
		unknown.From = func(earlier *port.Turn) bool {
			mayBring := slices.ContainsFunc(missing, func(program *programs.MissingError) bool { return program.MayComeWith(earlier) })
			mayChangeEngine := earlier.Resource == dockerUnit || port.TraitsOfSort(earlier.Sort).IsPackage
			return mayBring || mayChangeEngine || mayWriteAnywhere(earlier)
		}
	case errors.As(cause, new(*refusedError)):
		unknown.From, unknown.Err = mayWriteAnywhere, &port.AttrError{Attr: t.sourceAttr(), Summary: "Project is not valid", Err: cause}
	case errors.As(cause, new(*unsetError)) && t.Record == nil && pending.MayBeQueued(t.w): // a snapshot may bring .env
		unknown.From = mayWriteAnywhere
		clear(t.Actions)
	default:
		return cause
	}
	if err := t.w.Defer(t.Turn, unknown); err != nil {
		return err
	}
	t.From.invocation = t.left.invocation
	l, err := t.planLayout()
	t.Files = slices.DeleteFunc(t.Files, func(f fileChange) bool { return !changeset.Within(string(f.Path), t.dir) })
	t.To.invocation = l.invocation
	if err == nil {
		err = t.reviewUndeclared(l)
	}
	if errors.Is(cause, errNoDocker) { // so no container exists
		for name, s := range t.outline(l.invocation).Services {
			if len(s.Profiles) == 0 || slices.ContainsFunc(s.Profiles, func(p string) bool { return slices.Contains(l.profiles, p) }) {
				t.act(name, verbStart, "new")
			}
		}
	}
	return err
}

// mayWriteAnywhere reports whether a planned change may write files that the plan cannot predict.
func mayWriteAnywhere(t *port.Turn) bool {
	return len(t.Set) > 0 && slices.Contains([]string{"command", "git", port.ArchiveSort}, t.Sort)
}

func (t *turn) sourceAttr() string {
	if t.args.hasSource {
		return "source"
	}
	return "content"
}
