package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

const (
	// A suite that is silent for this long is ended, and its running tests are examined. So a short time loses no result.
	suitePatience = 2 * time.Minute
	// A test without a mutant has the time of make test.
	plainPatience = 30 * time.Minute
)

// A trial runs the tests of a build, one process at a time.
type trial struct {
	*build
	out       io.Writer
	alive     []mutant         // no test has caught these yet
	reachedBy map[int][]string // the packages whose tests reach a mutant, by its number
}

// run tries the packages in the order of the command line. It lists the living mutants also if it ends early.
func (t *trial) run(ctx context.Context) error {
	tried := len(t.alive)
	for _, m := range t.alive {
		fmt.Fprintln(t.out, m.describe(t.dir))
	}
	fmt.Fprintf(t.out, "Building golem with these mutants of the seed %d.\n", t.seed)
	if err := t.compile(ctx, "golem", ".", "build"); err != nil {
		return err
	}
	packages, err := t.goList(ctx, "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}", t.tested)
	for i := 0; i < len(packages) && len(t.alive) > 0 && err == nil; i++ {
		s := suite{build: t.build}
		s.pkg, s.pkgDir, _ = strings.Cut(packages[i], " ")
		fmt.Fprintf(t.out, "Package %d of %d, with %d mutants left: %s\n", i+1, len(packages), len(t.alive), s.pkg)
		err = t.runSuite(ctx, s)
	}
	heading := "Survivors:"
	if err != nil {
		heading = "Not caught when the run ended early:"
	}
	fmt.Fprintf(t.out, "\n%s\n", heading)
	for _, m := range t.alive {
		fmt.Fprintf(t.out, "%s\n      reached by: %s\n", m.describe(t.dir), someOf(t.reachedBy[m.number]))
	}
	if err == nil {
		fmt.Fprintf(t.out, "The tests catch %d of %d mutants.\n", tried-len(t.alive), tried)
	}
	return err
}

func someOf(packages []string) string {
	const shown = 3
	switch {
	case len(packages) == 0:
		return "no test"
	case len(packages) > shown:
		return fmt.Sprintf("%s and %d more", strings.Join(packages[:shown], ", "), len(packages)-shown)
	}
	return strings.Join(packages, ", ")
}

// runSuite runs a package's tests with all living mutants on. After a failure, it goes on with the tests that have not passed.
func (t *trial) runSuite(ctx context.Context, s suite) error {
	pending, err := s.prepare(ctx)
	if err != nil {
		return err
	}
	for len(pending) > 0 && len(t.alive) > 0 {
		o, err := s.execute(ctx, pending, t.alive, suitePatience)
		if err != nil {
			return err
		}
		if _, err := t.noteReached(s); err != nil || o.ok {
			return err
		}
		suspects := o.running
		if len(suspects) == 0 { // the process has failed outside a test
			suspects, o.passed = pending[:1], nil
		}
		for _, test := range suspects {
			if err := t.examine(ctx, s, test); err != nil {
				return err
			}
		}
		done := slices.Concat(suspects, o.passed)
		pending = slices.DeleteFunc(pending, func(test string) bool { return slices.Contains(done, test) })
	}
	return nil
}

// noteReached returns the living mutants that the suite's last process has reached.
func (t *trial) noteReached(s suite) ([]mutant, error) {
	reached, err := t.reachedOf(t.alive)
	for _, m := range reached {
		if !slices.Contains(t.reachedBy[m.number], s.pkg) {
			t.reachedBy[m.number] = append(t.reachedBy[m.number], s.pkg)
		}
	}
	return reached, err
}

// examine finds the mutants that fail a test alone.
func (t *trial) examine(ctx context.Context, s suite, test string) error {
	plain, err := s.execute(ctx, []string{test}, nil, plainPatience)
	if err != nil {
		return err
	}
	if !plain.ok {
		fmt.Fprintf(t.out, "      %s fails without a mutant, and is left out\n", test)
		return nil
	}
	reached, err := t.noteReached(s)
	if err != nil {
		return err
	}
	return t.bisect(ctx, s, test, reached, 3*time.Second+4*plain.took)
}

// bisect halves the suspects until the test passes, or one mutant is left.
func (t *trial) bisect(ctx context.Context, s suite, test string, suspects []mutant, patience time.Duration) error {
	if len(suspects) == 0 {
		return nil
	}
	if o, err := s.execute(ctx, []string{test}, suspects, patience); err != nil || o.ok {
		return err
	}
	if len(suspects) == 1 {
		return t.confirm(ctx, s, test, suspects[0], patience)
	}
	half := len(suspects) / 2
	if err := t.bisect(ctx, s, test, suspects[:half], patience); err != nil {
		return err
	}
	return t.bisect(ctx, s, test, suspects[half:], patience)
}

// confirm counts a mutant as caught if the test fails a second time. A busy machine must not look like a hang, so the test gets
// more time, and after a hang it must pass in a fraction of that time without the mutant.
func (t *trial) confirm(ctx context.Context, s suite, test string, m mutant, patience time.Duration) error {
	o, err := s.execute(ctx, []string{test}, []mutant{m}, 4*patience)
	if err != nil || o.ok {
		return err
	}
	verb := "fails"
	if o.hung {
		if plain, err := s.execute(ctx, []string{test}, nil, patience); err != nil || !plain.ok {
			return err
		}
		verb = "hangs"
	}
	fmt.Fprintf(t.out, "%4d  is caught: %s %s\n", m.number, test, verb)
	t.alive = slices.DeleteFunc(t.alive, func(other mutant) bool { return other == m })
	return nil
}
