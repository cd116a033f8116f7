package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// slowest is how many tests the report names for their time.
const slowest = 10

// An event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Key, Value                    string // of testing.T.Attr
	Elapsed                       float64
}

// A report prints what happens in runs of go test, and sums them up.
type report struct {
	verbose bool
	began   time.Time

	mu      sync.Mutex
	out     io.Writer
	quiet   bool           // no line for a package that passes
	counts  map[string]int // by the action that ended a test; subtests count
	failed  []string
	flaky   []string            // the stories that passed at their second attempt
	causes  map[string]string   // the log of the last failure, for each name in failed and flaky
	notRun  []string            // the stories for which CI had no time
	skipped map[string][]string // tests by reason
	seconds map[string]float64  // by test function

	subtests    int      // how many have ended
	passedWhole []string // the test functions without a skip or a failure, in packages that passed
}

func newReport(out io.Writer, verbose bool) *report {
	return &report{
		out: out, verbose: verbose, began: time.Now(),
		counts: map[string]int{}, skipped: map[string][]string{}, seconds: map[string]float64{}, causes: map[string]string{},
	}
}

func (r *report) printf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, format, args...)
}

// addTests adds the counts and the skipped tests of another report.
func (r *report) addTests(other *report) {
	r.subtests += other.subtests
	for action, count := range other.counts {
		r.counts[action] += count
	}
	for reason, tests := range other.skipped {
		r.skipped[reason] = append(r.skipped[reason], tests...)
	}
}

// follow runs a command that prints the events of tests, and reports them.
func (r *report) follow(cmd *exec.Cmd) error {
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("run go: %w", err)
	}
	if err := errors.Join(r.read(pipe), cmd.Wait()); err != nil {
		return fmt.Errorf("run the tests: %w", err)
	}
	return nil
}

// read reports a stream of events. It prints a line that is no event as it is.
func (r *report) read(stream io.Reader) error {
	packages := map[string]*packageRun{}
	for lines := bufio.NewReader(stream); ; {
		line, err := lines.ReadBytes('\n')
		var e event
		switch {
		case json.Unmarshal(line, &e) != nil:
			r.printf("%s", line)
		case e.Package == "": // the compiler's
			r.printf("%s", e.Output)
		default:
			if packages[e.Package] == nil {
				packages[e.Package] = &packageRun{report: r, path: e.Package, open: map[string]*testRun{}, partial: map[string]bool{}}
			}
			packages[e.Package].take(e)
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// A packageRun is one run of a package's tests.
type packageRun struct {
	*report
	path    string
	output  strings.Builder     // outside of any test
	open    map[string]*testRun // begun, and not ended
	tests   int
	partial map[string]bool // by test function: whether it, or a subtest, did not pass

	// After a timeout, go test gives the list of running tests and their stacks to the last test that it saw, though that one passed.
	timedOut bool
}

type testRun struct {
	output   strings.Builder
	parallel bool
	subtests float64 // the seconds of its parallel subtests, which go test leaves out of its own
	waited   float64 // the seconds that the test and its serial subtests waited for a host
}

// progress matches the lines with which go test says what the report says itself.
var progress = regexp.MustCompile(`^\s*(=== (RUN|PAUSE|CONT|NAME|ATTR) |--- (PASS|FAIL|SKIP): )`)

func (p *packageRun) take(e event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ends := slices.Contains([]string{"pass", "fail", "skip"}, e.Action)
	if e.Action == "run" {
		p.open[e.Test] = &testRun{}
	}
	p.timedOut = p.timedOut || strings.HasPrefix(e.Output, "panic: test timed out")
	t := p.open[e.Test]
	switch {
	case progress.MatchString(e.Output):
	case e.Test == "" && ends:
		p.endPackage(e)
	case t == nil, p.timedOut && e.Action == "output":
		p.output.WriteString(e.Output)
	case ends:
		p.endTest(e, t)
	case e.Action == "pause":
		t.parallel = true
	case e.Action == "attr" && e.Key == "waited":
		if wait, err := time.ParseDuration(e.Value); err == nil {
			t.waited += wait.Seconds()
		}
	default:
		t.output.WriteString(e.Output)
	}
}

// unreadCase is what rapid logs of a saved case that it cannot read. It lets the test pass then.
const unreadCase = "[rapid] ignoring fail file"

// scriptSkip matches a script's skip command. A script that skips ends with its whole log, not with the reason.
var scriptSkip = regexp.MustCompile(`> .*\bskip '(.*)'`)

// logPlace matches the file and line with which a test's message begins.
var logPlace = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: `)

func (p *packageRun) endTest(e event, t *testRun) {
	delete(p.open, e.Test)
	name, output, action := p.path+" "+e.Test, t.output.String(), e.Action
	if action == "pass" && strings.Contains(output, unreadCase) {
		action = "fail"
		output += "    a saved case was not replayed: delete its lines that begin with #, or search for it again\n"
	}
	p.tests++
	function, _, isSubtest := strings.Cut(e.Test, "/")
	if isSubtest {
		p.subtests++
	}
	p.partial[function] = p.partial[function] || action != "pass"
	p.counts[action]++
	switch {
	case action == "fail":
		p.failed = append(p.failed, name)
		p.causes[name] = output
		fmt.Fprintf(p.out, "--- FAIL: %s (%.1fs)\n%s", name, e.Elapsed, output)
	case action == "skip":
		messages := logPlace.Split(output, -1)
		reason := cmp.Or(strings.TrimSpace(messages[len(messages)-1]), "no reason given")
		if found := scriptSkip.FindAllStringSubmatch(reason, -1); found != nil {
			reason = found[len(found)-1][1]
		}
		if !slices.Contains(p.skipped[reason], name) {
			p.skipped[reason] = append(p.skipped[reason], name)
		}
	case p.verbose && output != "":
		fmt.Fprintf(p.out, "--- PASS: %s (%.1fs)\n%s", name, e.Elapsed, output)
	}
	seconds := e.Elapsed + t.subtests - t.waited
	if parent := p.parent(e.Test); parent == nil {
		p.seconds[name] += seconds
	} else if t.parallel {
		parent.subtests += seconds
	} else {
		parent.waited += t.waited
	}
}

// parent returns the test that started a subtest, whose own name may have slashes; nil for a test function.
func (p *packageRun) parent(name string) *testRun {
	for at := strings.LastIndex(name, "/"); at >= 0; at = strings.LastIndex(name[:at], "/") {
		if t := p.open[name[:at]]; t != nil {
			return t
		}
	}
	return nil
}

func (p *packageRun) endPackage(e event) {
	for function, partial := range p.partial {
		if e.Action == "pass" && !partial {
			p.passedWhole = append(p.passedWhole, p.path+" "+function)
		}
	}
	switch {
	case e.Action == "fail":
		for _, name := range slices.Sorted(maps.Keys(p.open)) { // after a panic, an exit or a timeout
			if output := p.open[name].output.String(); output != "" {
				fmt.Fprintf(p.out, "--- DID NOT END: %s %s\n%s", p.path, name, output)
				p.causes[p.path] += output
			}
		}
		p.failed = append(p.failed, p.path)
		p.causes[p.path] += p.output.String()
		fmt.Fprintf(p.out, "%sFAIL %6.1fs %5d tests  %s\n", p.output.String(), e.Elapsed, p.tests, p.path)
	case e.Action == "pass" && !p.quiet:
		fmt.Fprintf(p.out, "ok   %6.1fs %5d tests  %s\n", e.Elapsed, p.tests, p.path)
	}
}

// leftToHosts ends the reason of steady.Slow. Hundreds of tests skip for it, so the report only counts them.
const leftToHosts = "make test-hosts runs it"

// finish prints the sums. It returns an error if something failed, or if no test ran.
func (r *report) finish() error {
	if len(r.skipped) > 0 {
		r.printf("\nSkipped:\n")
	}
	for _, reason := range slices.Sorted(maps.Keys(r.skipped)) {
		tests := slices.Sorted(slices.Values(r.skipped[reason]))
		r.printf("  %s (%d)\n", reason, len(tests))
		if r.verbose || !strings.HasSuffix(reason, leftToHosts) {
			r.printf("    %s\n", strings.Join(tests, "\n    "))
		}
	}
	bySeconds := func(a, b string) int { return cmp.Or(cmp.Compare(r.seconds[b], r.seconds[a]), cmp.Compare(a, b)) }
	names := slices.SortedFunc(maps.Keys(r.seconds), bySeconds)
	if len(names) > 0 {
		r.printf("\nSlowest:\n")
	}
	for _, name := range names[:min(slowest, len(names))] {
		r.printf("  %6.1fs  %s\n", r.seconds[name], name)
	}
	r.list("Not run, because the time was over", r.notRun)
	r.listFailures()
	r.printf("\n%d test functions in %s. With their subtests: %d passed, %d failed, %d skipped.\n",
		len(names), time.Since(r.began).Round(time.Second), r.counts["pass"], r.counts["fail"], r.counts["skip"])
	switch {
	case len(r.failed) > 0:
		return errors.New("tests failed")
	case r.counts["pass"] == 0:
		return errors.New("no test ran")
	}
	return nil
}

func (r *report) list(heading string, tests []string) {
	if len(tests) > 0 {
		r.printf("\n%s:\n  %s\n", heading, strings.Join(tests, "\n  "))
	}
}
