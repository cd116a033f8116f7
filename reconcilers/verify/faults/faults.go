// Package faults decides whether a container is up, and formats failed health checks for `container` and `compose`
// glyphs.
package faults

import (
	"errors"
	"strings"
)

// A Fault describes a container or service that does not work.
type Fault struct {
	Name, Problem string
	Lines         []string // the end of its log
}

// Join returns one error for all faults, or nil if there are none. golem status shows only the first line, so that line
// has each fault with its last line of output. Longer logs follow.
func Join(all ...Fault) error {
	if len(all) == 0 {
		return nil
	}
	var summaries []string
	var logs strings.Builder
	for _, f := range all {
		summary := f.Name + ": " + f.Problem
		if len(f.Lines) > 0 {
			summary += " (last line: " + f.Lines[len(f.Lines)-1] + ")"
		}
		summaries = append(summaries, summary)
		if prefix := "\n  " + f.Name + " | "; len(f.Lines) > 1 {
			logs.WriteString(prefix + strings.Join(f.Lines, prefix))
		}
	}
	return errors.New(strings.Join(summaries, "; ") + logs.String())
}
