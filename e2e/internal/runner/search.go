package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"
)

// A searched is the laws of one package during a search.
type searched struct {
	testBinary
	rounds, running int
	spent           time.Duration
	err             error // of the round that failed; the package gets no more
}

// A search shares its time among packages.
type search struct {
	job
	report   *report
	mu       sync.Mutex
	packages []*searched
}

// search runs the job's tests in rounds with new seeds. A round that has begun when the time is over runs to its end.
func (j job) search(r *report) error {
	selected, err := j.selectTests(nil)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "golem-search-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binaries, err := j.compile(r, selected, dir)
	if err != nil {
		return err
	}
	s := &search{job: j, report: r}
	r.quiet = true
	for _, b := range binaries {
		s.packages = append(s.packages, &searched{testBinary: b})
	}
	r.printf("searching for %s\n", j.duration)
	s.until(time.Now().Add(j.duration))
	var errs []error
	for _, p := range s.packages {
		r.printf("%4d rounds of %2d laws in %6.1fs  %s\n", p.rounds, len(p.tests), p.spent.Seconds(), p.path)
		errs = append(errs, p.err)
	}
	return errors.Join(errs...)
}

func (s *search) until(end time.Time) {
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for p := s.next(); p != nil; p = s.next() {
				s.round(p)
				if time.Now().After(end) {
					return
				}
			}
		})
	}
	workers.Wait()
}

// next returns the package whose laws had the least time, and prefers one that no round is running. It returns nil when
// all have failed.
func (s *search) next() *searched {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := slices.DeleteFunc(slices.Clone(s.packages), func(p *searched) bool { return p.err != nil })
	if len(open) == 0 {
		return nil
	}
	rand.Shuffle(len(open), func(a, b int) { open[a], open[b] = open[b], open[a] }) // a short search begins anywhere
	perLaw := func(p *searched) time.Duration { return p.spent / time.Duration(len(p.tests)) }
	p := slices.MinFunc(open, func(a, b *searched) int {
		return cmp.Or(cmp.Compare(a.running, b.running), cmp.Compare(perLaw(a), perLaw(b)))
	})
	p.running++
	return p
}

// round runs a package's laws once, with a new seed.
func (s *search) round(p *searched) {
	seed, began := "GOLEM_SEED="+strconv.FormatUint(rand.Uint64(), 10), time.Now()
	cmd := s.goCommand("tool", "test2json", "-t", "-p", p.path,
		p.file, "-test.v=test2json", "-test.timeout=1h", "-test.run="+anyOf(p.tests))
	cmd.Dir = p.dir
	cmd.Env = append(cmd.Environ(), "GOLEM_SEARCH=1", seed)
	err := s.report.follow(cmd)

	s.mu.Lock()
	defer s.mu.Unlock()
	p.running--
	p.rounds++
	p.spent += time.Since(began)
	if err != nil {
		err = fmt.Errorf("search %s: %w\nhint: GOLEM_SEARCH=1 %s go test %[1]s -run NAME repeats it", p.path, err, seed)
		p.err = errors.Join(p.err, err, s.trimCases(p.dir))
	}
}

// trimCases removes the log from the cases that rapid has saved, which a replay prints again. rapid cannot read a file
// with a very long line.
func (s *search) trimCases(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "testdata", "rapid", "*", "*.fail"))
	if err != nil {
		return err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		isLog := func(line []byte) bool { return bytes.HasPrefix(line, []byte("#")) }
		trimmed := bytes.Join(slices.DeleteFunc(slices.Collect(bytes.Lines(text)), isLog), nil)
		if len(trimmed) == len(text) {
			continue
		}
		if err := os.WriteFile(file, trimmed, 0o644); err != nil {
			return err
		}
		s.report.printf("saved a shrunk case: commit %s with its fix\n", file)
	}
	return nil
}
