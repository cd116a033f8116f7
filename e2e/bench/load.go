package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const fileBlock = "file \"/srv/f%[1]d\" {\n  content = \"file %[1]d\\n\"\n  mode    = \"0644\"\n}\n"

// A validation is one golem, and the scroll that it validates for some hosts.
type validation struct {
	golem, scroll string
	hosts         int
}

// loadTable measures the processor time of loading long heredocs, and of loading one large scroll for many hosts.
func loadTable(golem string) (string, error) {
	released, err := releasedGolem("30cfcca3")
	if err != nil {
		return "", err
	}
	heredoc := func(line string, n int) validation {
		return validation{golem, "file \"/a\" {\n  content = <<-END\n" + numbered("    "+line+"\n", n) + "  END\n}\n", 1}
	}
	const plain, rewrite = "10.0.0.1 host%d.example.org", "rewrite ^/old%%20page/%d/(.*)$ /new%%20page/$1?$args permanent;"
	files := numbered(fileBlock, 5000)
	var goals []goal
	for _, row := range []struct {
		what         string
		this, beside validation
		most         float64
	}{
		{"a heredoc of 100,000 / 10,000 plain lines", heredoc(plain, 100_000), heredoc(plain, 10_000), mostGrowth},
		{"a heredoc of 100,000 / 10,000 rewrites", heredoc(rewrite, 100_000), heredoc(rewrite, 10_000), mostGrowth},
		{"`validate` of 5,000 files for ten hosts / in 1.2.0", validation{golem, files, 10}, validation{released, files, 10}, 0.4},
	} {
		if row.beside.golem == "" {
			goals = append(goals, goal{what: row.what, most: row.most, needs: "git's history"})
			continue
		}
		took, err := measureInTurns(3, row.this, row.beside)
		if err != nil {
			return "", err
		}
		what := fmt.Sprintf("%s (%.0f ms / %.0f ms)", row.what, took[0].cpu(), took[1].cpu())
		goals = append(goals, goal{what: what, is: took[0].cpu() / took[1].cpu(), most: row.most})
	}
	largest, err := largestScrollGoals(golem)
	return goalsText(append(goals, largest...)), err
}

// largestScrollGoals compares the time and the memory for 100,000 files with those of golem 1.3.0.
func largestScrollGoals(golem string) ([]goal, error) {
	const what, most = "`validate` of 100,000 files / in 1.3.0", 1.05
	released, err := releasedGolem("59baf30f")
	if err != nil || released == "" {
		return []goal{{what: what, most: most, needs: "git's history"}}, err
	}
	files := numbered(fileBlock, many)
	// The peak memory of one binary varies by two fifths from run to run, so a comparison needs many rounds.
	took, err := measureInTurns(15, validation{golem, files, 1}, validation{released, files, 1})
	if err != nil {
		return nil, err
	}
	now, was := took[0], took[1]
	memoryNow, spreadNow := medianMemory(now)
	memoryWas, spreadWas := medianMemory(was)
	return []goal{
		{what: fmt.Sprintf("%s (%.0f ms / %.0f ms)", what, now.cpu(), was.cpu()), is: now.cpu() / was.cpu(), most: most},
		{what: fmt.Sprintf("its median memory (%s / %s)", spreadNow, spreadWas), is: memoryNow / memoryWas, most: most},
	}, nil
}

// medianMemory returns the median of the runs' peak memory in MiB, and a text with the lowest and the highest peak.
func medianMemory(all runs) (median float64, spread string) {
	var peaks []int64
	for _, r := range all {
		peaks = append(peaks, r.memory>>20)
	}
	slices.Sort(peaks)
	return float64(peaks[len(peaks)/2]), fmt.Sprintf("%d to %d MiB", peaks[0], peaks[len(peaks)-1])
}

// measureInTurns alternates between two validations, so that a change of the machine's speed affects both.
func measureInTurns(rounds int, this, beside validation) (took [2]runs, _ error) {
	for range rounds {
		for i, v := range []validation{this, beside} {
			r, err := v.measure()
			if err != nil {
				return took, err
			}
			took[i] = append(took[i], r)
		}
	}
	return took, nil
}

func (v validation) measure() (run, error) {
	dir, err := os.MkdirTemp("", "golem-bench")
	if err != nil {
		return run{}, err
	}
	r, err := v.measureIn(dir)
	return r, errors.Join(err, os.RemoveAll(dir))
}

func (v validation) measureIn(dir string) (run, error) {
	hosts := numbered("host \"web%d\" {\n groups = [\"web\"]\n}\n", v.hosts)
	scroll, inventory := filepath.Join(dir, "web.hcl"), filepath.Join(dir, "golem.hosts.hcl")
	if err := errors.Join(os.WriteFile(scroll, []byte(v.scroll), 0o644), os.WriteFile(inventory, []byte(hosts), 0o644)); err != nil {
		return run{}, err
	}
	return timed(nil, v.golem, "--inventory", inventory, "validate", scroll)
}

// numbered repeats a format for the numbers below n.
func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}
