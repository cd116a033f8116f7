package configtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/user"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/system/unitfiles"
)

// Timeout limits one test, unless a restart or reload depends on its answer.
const Timeout = 10 * time.Second

// maxOutput limits a test's output. Clipping it could hide the only line that names a fault.
const maxOutput = 16 << 20

// An UnansweredError reports that a test ran out of time, printed too much, or was killed.
type UnansweredError struct{ text string }

func (e *UnansweredError) Error() string { return e.text }

// A Test is the configuration test of one installed program, like `nginx -t`, or of one instance, like a PHP version.
type Test struct {
	Check string // like "config:nginx"
	Unit  string // the server; "" for none

	row                     *row
	command, reads, creates []string
	file                    string        // the file to parse, if the row has a parser
	limit                   time.Duration // replaces Timeout before a restart
}

// ID identifies a test. The name in Check is not unique, because a program may have several instances or tests.
func (t Test) ID() string { return t.command[0] + " " + t.Unit + t.row.Part + t.file }

// A memory holds the settings and cached test results of a host for the lifetime of the process.
type memory struct {
	ignored     []string
	hung        sync.Map // the error of each test that ran out of time, by its command
	passedFirst sync.Map // whether each test passed when it first ran, by its ID
	lastPass    pass
}

// A pass records that a test succeeded just before a reload. Run skips the test if nothing but that reload has changed the
// host since (docs/design/speed.md).
type pass struct {
	id, unit string
	changes  int64 // the host's ChangeCount
	inputs   map[string]string
}

// KeepPass keeps a unit's passed configuration test cached, although its reload counts as a change to the host. The
// last argument is Host.ChangeCount from just before the reload.
func KeepPass(h *host.Host, unit string, before int64) {
	if p := &memoryOf(h).lastPass; p.unit == unit && p.changes == before {
		p.changes = h.ChangeCount()
	}
}

func memoryOf(h *host.Host) *memory {
	return host.Remember(&h.Cache, "configuration tests", func() *memory { return &memory{} })
}

// Ignore makes Installed skip the tests that match any of the patterns.
func Ignore(h *host.Host, patterns []string) { memoryOf(h).ignored = patterns }

// IsIgnored reports whether a check's name matches one of the patterns that Ignore got.
func IsIgnored(h *host.Host, check string) bool { return Matches(memoryOf(h).ignored, check) }

// Matches reports whether a check's name matches one of some patterns. A unit's name without a suffix means a service.
func Matches(patterns []string, check string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		is, _ := path.Match(pattern, check) // a bad pattern matches only itself
		isService, _ := path.Match(pattern+".service", check)
		return is || isService || pattern == check
	})
}

// Mistyped returns a warning for each "config:" pattern that matches no test.
func Mistyped(patterns []string) (sentences []string) {
	var names []string
	for _, r := range table() {
		names = append(names, r.Name)
	}
	for _, pattern := range patterns {
		program, isForTests := strings.CutPrefix(pattern, "config:")
		if isForTests && !slices.ContainsFunc(names, func(name string) bool { return Matches([]string{program}, name) }) {
			known := strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
			sentences = append(sentences, fmt.Sprintf("%q in ignore_checks matches no test; there are tests for %s.", pattern, known))
		}
	}
	return sentences
}

// Installed returns the tests of the programs that a host has.
func Installed(h *host.Host) (all []Test) {
	root := rootfs.Root(h.Root)
	for i := range table() {
		r := &table()[i]
		if IsIgnored(h, "config:"+r.Name) || (r.Unless != "" && !root.Lacks(r.Unless)) {
			continue
		}
		for _, match := range root.Glob(cmp.Or(r.Each, "/")) {
			var stars []string
			for at, name := range strings.Split(r.Each, "/") {
				if name == "*" {
					stars = append(stars, fmt.Sprint("$", len(stars)/2+1), strings.Split(match, "/")[at])
				}
			}
			fill := strings.NewReplacer(stars...).Replace
			t := Test{
				Check: "config:" + r.Name, Unit: fill(r.Unit), row: r,
				command: strings.Fields(fill(r.Command)), reads: strings.Fields(fill(r.Reads)), creates: strings.Fields(fill(r.Creates)),
			}
			if r.UnitOfRPM != "" && rpm.Manages(h) {
				t.Unit = r.UnitOfRPM
			}
			if r.parse != nil {
				t.file, t.reads = match, []string{match, root.Real(match)}
			}
			isSkipped := r.skip != nil && r.skip().MatchString(path.Base(match))
			if !isSkipped && !root.Lacks(t.command[0]) {
				all = append(all, t)
			}
		}
	}
	return all
}

// IsShippedFault reports whether a test finds a fault in its package's own configuration. A run that installs the package has
// not caused that fault.
func IsShippedFault(fault string) bool {
	return slices.ContainsFunc(table(), func(r row) bool { return r.ShippedFault != "" && strings.Contains(fault, r.ShippedFault) })
}

// Run runs the test. fault is "" if the program accepts its configuration. err is set if the test could not run.
func (t Test) Run(ctx context.Context, h *host.Host) (fault string, err error) {
	if p := memoryOf(h).lastPass; p.id != t.ID() || p.changes != h.ChangeCount() || !maps.Equal(p.inputs, t.inputs(h)) {
		fault, _, err = t.run(ctx, h)
	}
	memoryOf(h).passedFirst.LoadOrStore(t.ID(), fault == "" && err == nil)
	return fault, err
}

// RunBeforeRestart is like Run, but ignores a fault that the server tolerates, unless the test passed before golem's changes.
// So one DNS zone that has long been broken does not block the reload of the other zones.
// The test may take the given time.
func (t Test) RunBeforeRestart(ctx context.Context, h *host.Host, limit time.Duration) (fault string, err error) {
	t.limit = limit
	memoryOf(h).hung.Delete(host.CommandText(t.command))
	memoryOf(h).lastPass = pass{t.ID(), t.Unit, h.ChangeCount(), t.inputs(h)}
	fault, isTolerated, err := t.run(ctx, h)
	if fault != "" || err != nil || t.row.Judge != nil { // do not cache a test with a judge function: its result depends on more than the configuration files
		memoryOf(h).lastPass = pass{}
	}
	if passed, _ := memoryOf(h).passedFirst.Load(t.ID()); isTolerated && passed != true {
		return "", err
	}
	return fault, err
}

func (t Test) run(ctx context.Context, h *host.Host) (fault string, isTolerated bool, err error) {
	if t.row.parse != nil {
		fault, err = t.parseFile(ctx, h)
		return fault, false, err
	}
	out, err := t.execute(ctx, h)
	if err != nil && !errors.As(err, new(*host.CommandError)) {
		return "", false, err
	}
	r, hasFailed := t.row, err != nil
	if r.Judge != nil && (!hasFailed || r.AnyExit) {
		return t.causeIn(h, r.Judge(rootfs.Root(h.Root), out)), false, nil
	}
	if !hasFailed && !r.AnyExit {
		return "", false, nil
	}
	said := cmp.Or(strings.TrimSpace(string(out.Stderr)), string(out.Stdout))
	isHarmless := !hasFailed || containsAny(said, r.Harmless)
	if !isHarmless {
		if fatal := t.matchCause(h, r.Fatal, out); fatal != "" {
			return fatal, false, nil
		}
	}
	switch tolerated := t.matchCause(h, r.Tolerated, out); {
	case tolerated != "":
		return tolerated, true, nil
	case isHarmless:
		return "", false, nil
	case containsAny(said, r.Unable):
		return "", false, errors.New(t.causeIn(h, said))
	}
	return cmp.Or(t.causeIn(h, said), t.causeIn(h, err.Error())), false, nil
}

// execute runs the test's command, and cleans up after it. The error is a *host.CommandError if the command ran and failed.
func (t Test) execute(ctx context.Context, h *host.Host) (out host.Output, err error) {
	if h.UID != 0 {
		return out, errors.New("that takes root")
	}
	root, hung, key := rootfs.Root(h.Root), &memoryOf(h).hung, host.CommandText(t.command)
	if err, did := hung.Load(key); did {
		return out, err.(error)
	}
	c, err := t.buildCommand(root)
	if err != nil {
		return out, err
	}
	tempDir := ""
	if t.row.NeedsTempDir {
		if tempDir, err = os.MkdirTemp(root.Path("/run"), "golem-configtest-"); err != nil {
			return out, err
		}
		c.Env = append(c.Env, "HOME="+tempDir, "TMPDIR="+tempDir)
	}
	cleanUp := t.trackSideEffects(root)
	out, err = h.Do(ctx, c)
	if err := errors.Join(cleanUp(), os.RemoveAll(tempDir)); err != nil {
		return out, fmt.Errorf("clean up after %s: %w", key, err)
	}
	if killed, is := errors.AsType[*host.KilledError](err); is {
		return out, &UnansweredError{fmt.Sprintf("%s ended early: %s", key, killed)}
	}
	if errors.Is(err, host.ErrTooMuchOutput) {
		return out, &UnansweredError{fmt.Sprintf("%s printed more than %d MiB", key, maxOutput>>20)}
	}
	if late, is := errors.AsType[*host.TimeoutError](err); is {
		err = &UnansweredError{fmt.Sprintf("%s was %s", key, late)}
		hung.Store(key, err)
	}
	return out, err
}

// buildCommand returns the test's command, with the configuration and the variables that the server's unit gives the server.
func (t Test) buildCommand(root rootfs.Root) (c host.Command, err error) {
	r := t.row
	c = host.Command{Argv: slices.Clone(t.command), Dir: "/", Stdin: []byte(r.Stdin), Timeout: cmp.Or(t.limit, Timeout), MaxOutput: maxOutput, DefaultUmask: true}
	c.Unset = []string{"PGHOST", "PGHOSTADDR", "PGPORT", "PGSERVICE", "PGUSER"} // they would lead psql to another server
	var server []string
	if t.Unit != "" {
		files := unitfiles.Read(root)
		server, c.Env = files.Command(files.Unit(t.Unit))
	}
	if len(server) > 0 && r.Options+r.OperandOptions != "" {
		program := cmp.Or(r.Server, t.command[0])
		if path.Base(server[0]) != path.Base(program) {
			return c, fmt.Errorf("%s runs another program than %s", t.Unit, program)
		}
		if r.Server == "" {
			c.Argv[0] = server[0] // test with the unit's binary, which may be a custom build
		}
	}
	if containsAny(strings.Join(server, " "), r.Unsupported) {
		return c, fmt.Errorf("%s has a configuration that %s cannot read", t.Unit, host.CommandText(t.command))
	}
	options, operand := pickOptions(server, r.Options), strings.Fields(r.Operand)
	if options == nil {
		options = strings.Fields(r.Fallback)
	}
	if picked := pickOptions(server, r.OperandOptions); picked != nil {
		operand = picked[len(picked)-1:]
	}
	flags := slices.DeleteFunc(slices.Clone(server), func(arg string) bool { return !slices.Contains(strings.Fields(r.Flags), arg) })
	c.Argv, c.Secret = slices.Concat(c.Argv, flags, options, operand), len(options) > 0
	c.Description = "testing the configuration of " + r.Name // the options are hidden, since they may hold a password
	if r.User != "" {
		c.As, err = credentialsOf(r.User)
	}
	return c, err
}

// pickOptions returns the named options of a command, each followed by its value.
func pickOptions(argv []string, names string) (picked []string) {
	for i, arg := range argv {
		switch name, value, isJoined := strings.Cut(arg, "="); {
		case !slices.Contains(strings.Fields(names), name):
		case isJoined:
			picked = append(picked, name, value)
		case i+1 < len(argv):
			picked = append(picked, name, argv[i+1])
		}
	}
	return picked
}

func credentialsOf(name string) (*host.Credentials, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	groups, err := u.GroupIds()
	var ids []int
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, bad := strconv.Atoi(text)
		ids, err = append(ids, id), errors.Join(err, bad)
	}
	return &host.Credentials{UID: ids[0], GID: ids[1], Groups: ids[2:]}, err
}
