// Mutants draws small changes to golem's source, runs the tests that reach each, and lists the changes that no test notices.
//
//	mutants [-n COUNT] [-seed NUMBER] [-only 3,17] -in PATTERNS TESTED-PACKAGE... [-- FLAGS OF THE BUILD]
//
// All mutants are compiled at once, each behind a switch, so that the tests are built only once. The usual tools build them for
// each mutant, which takes minutes here, and run only the changed package's own tests.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, ".", os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// A job holds the command line.
type job struct {
	dir             string // where the go command runs
	count           int
	seed            uint64
	only            []string // the numbers of the mutants to try; none means all
	mutated, tested []string // patterns of packages
	flags           []string // of the build
}

func parseJob(dir string, args []string) (job, error) {
	j := job{dir: dir}
	if at := slices.Index(args, "--"); at >= 0 {
		args, j.flags = args[:at], args[at+1:]
	}
	set := flag.NewFlagSet("mutants", flag.ContinueOnError)
	set.IntVar(&j.count, "n", 40, "draw this `number` of mutants")
	set.Uint64Var(&j.seed, "seed", 1, "the same `seed` draws the same mutants from the same source")
	only := set.String("only", "", "try only the mutants with these `numbers`")
	mutated := set.String("in", "", "draw from the packages with these `patterns`")
	err := set.Parse(args)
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
	fmt.Fprintf(out, "Building the tests with %d mutants of the seed %d.\n", len(mutants), j.seed)
	suites, err := b.compile(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Running each test of %d packages alone, to see which mutants it reaches.\n", len(suites))
	t := &trial{build: b, out: out, reached: map[int][]*test{}}
	if err := t.survey(ctx, suites); err != nil {
		return err
	}
	return t.judge(ctx, slices.DeleteFunc(mutants, func(m mutant) bool {
		return len(j.only) > 0 && !slices.Contains(j.only, strconv.Itoa(m.number))
	}))
}
