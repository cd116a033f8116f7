// Mutants draws small changes to golem's source, runs the tests that reach each, and lists the changes that no test notices.
//
//	mutants [-n COUNT] [-seed NUMBER] [-only 3,17] [-run REGEXP] -in PATTERNS TESTED-PACKAGE... [-- FLAGS OF THE BUILD]
//
// All mutants are compiled at once, each behind a switch, so that the tests are built only once. The usual tools build them for
// each mutant, which takes minutes here, and run only the changed package's own tests.
//
// The tests also run only once, with all mutants on that no test has caught yet. Only a test that fails is repeated, to find the
// mutants that fail it alone. So one mutant can hide another, which is then listed as a survivor; -only tries it alone.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, ".", os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// A job holds the command line.
type job struct {
	dir             string // where the go command runs; absolute
	count           int
	seed            uint64
	only            []string       // the numbers of the mutants to try; none means all
	tests           *regexp.Regexp // selects the test functions
	mutated, tested []string       // patterns of packages
	flags           []string       // of the build
}

func parseJob(dir string, args []string) (job, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return job{}, err
	}
	j := job{dir: dir, tests: regexp.MustCompile("")}
	if at := slices.Index(args, "--"); at >= 0 {
		args, j.flags = args[:at], args[at+1:]
	}
	set := flag.NewFlagSet("mutants", flag.ContinueOnError)
	set.IntVar(&j.count, "n", 40, "draw this `number` of mutants")
	set.Uint64Var(&j.seed, "seed", 1, "the same `seed` draws the same mutants from the same source")
	only := set.String("only", "", "try only the mutants with these `numbers`")
	mutated := set.String("in", "", "draw from the packages or files with these `patterns`")
	set.TextVar(j.tests, "run", j.tests, "run only the test functions that match this `regexp`")
	err = set.Parse(args)
	j.only, j.mutated, j.tested = strings.Fields(strings.ReplaceAll(*only, ",", " ")), strings.Fields(*mutated), set.Args()
	if err == nil && (len(j.mutated) == 0 || len(j.tested) == 0) {
		err = errors.New("name the packages to change after -in, and then the packages to test")
	}
	return j, err
}

func run(ctx context.Context, dir string, args []string, out io.Writer) (err error) {
	j, err := parseJob(dir, args)
	if err != nil {
		return err
	}
	mutants, err := j.draw(ctx)
	if err != nil {
		return err
	}
	b, err := newBuild(j, mutants)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.remove()) }()
	t := &trial{build: b, out: out, reachedBy: map[int][]string{}}
	for _, m := range mutants {
		if len(j.only) == 0 || m.isAmong(j.only) {
			t.alive = append(t.alive, m)
		}
	}
	if len(t.alive) < len(j.only) {
		return fmt.Errorf("select the mutants %s: the numbers go from 1 to %d", strings.Join(j.only, ","), len(mutants))
	}
	return t.run(ctx)
}
