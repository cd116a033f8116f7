package fleet

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"golem/apply"
	"golem/plan"
	"golem/state"
)

const outcomeTimedOut state.Outcome = "timed_out"

// An execHostJSON is one host's entry in golem exec --json.
type execHostJSON struct {
	Host      string              `json:"host"`
	Outcome   state.Outcome       `json:"outcome"`
	ExitCode  int                 `json:"exit_code"`
	Stdout    *clippedOutput      `json:"stdout"`
	Stderr    *clippedOutput      `json:"stderr"`
	Truncated bool                `json:"truncated"`
	Failures  []apply.HostFailure `json:"failures"`
}

func (r *execResult) isTruncated() bool { return r.stdout.omitted()+r.stderr.omitted() > 0 }

func (r *execResult) outcome(t *target) state.Outcome {
	stopped, wasStopped := errors.AsType[*stoppedError](t.err)
	switch {
	case r.code == exitOK:
		return apply.Settled
	case t.wasSkipped():
		return apply.Skipped
	case wasStopped && stopped.timeout > 0:
		return outcomeTimedOut
	case t.hasStarted && !r.hasExited:
		return outcomeCutShort
	case errors.As(t.err, new(unreachableError)), errors.As(t.err, new(*connLostError)):
		return outcomeNotReached
	}
	return outcomeFailed
}

// ending returns the words after the hosts' names in a heading, or "" for a command that succeeded.
func (r *execResult) ending(t *target) string {
	switch {
	case r.code == exitOK:
		return ""
	case r.hasExited:
		return fmt.Sprint("exit ", r.code)
	}
	return strings.ReplaceAll(string(r.outcome(t)), "_", " ")
}

// showExec prints the results of golem exec. Hosts with the same output and exit code share a block.
func (f *Fleet) showExec(results map[*target]*execResult) error {
	if f.Command.Format == JSON {
		hosts := convertEach(f.targets, func(t *target) execHostJSON {
			r := results[t]
			return execHostJSON{
				Host: t.Name, Outcome: r.outcome(t), ExitCode: r.code, Stdout: r.stdout, Stderr: r.stderr, Truncated: r.isTruncated(), Failures: f.failures(t, true),
			}
		})
		return plan.WriteJSON(f.Screen.Out, map[string]any{"format_version": plan.FormatVersion, "hosts": hosts})
	}
	style, out := f.Screen.Printer(), bufio.NewWriter(f.Screen.Out)
	for _, g := range groupBy(f.targets, func(t *target) string {
		r := results[t]
		return fmt.Sprint(r.ending(t), r.stdout.hash.Sum64(), r.stderr.hash.Sum64())
	}) {
		results[g.targets[0]].writeBlock(out, style, g.targets)
	}
	err := out.Flush()
	f.showErrors(f.targets, joinNames)
	if clipped := f.filterTargets(func(t *target) bool { return results[t].isTruncated() }); len(clipped) > 0 {
		f.Screen.PrintMessage("the middle of a long output is left out; to get all of it, run: golem " + f.hostFlagsFor(clipped[:1]) + " exec --raw …")
	}
	for _, sentence := range stopReasons(f.targets) {
		err = errors.Join(err, style.Say("%s", sentence))
	}
	all, failed := plan.Count(len(f.targets), "host", "hosts"), f.filterTargets(func(t *target) bool { return results[t].code != exitOK })
	if len(failed) > 0 {
		return errors.Join(err, style.Printf("%s: %d of %s.\n", style.Bad("Not done"), len(failed), all))
	}
	return errors.Join(err, style.Printf("%s: %s.\n", style.Good("All done"), all))
}

// writeBlock writes the result under the names of the hosts that share it. out keeps any error for its Flush.
func (r *execResult) writeBlock(out *bufio.Writer, style *plan.Printer, targets []*target) {
	title, paint := joinNames(targets), style.Bold
	if ending := r.ending(targets[0]); ending != "" {
		title, paint = title+" · "+ending, style.Bad
	}
	for i, line := range plan.Wrap(title, style.Columns(3)) {
		lead := "   "
		if i == 0 {
			lead = "== "
		}
		fmt.Fprintln(out, paint(lead+line))
	}
	if r.hasExited && r.stdout.size+r.stderr.size == 0 {
		fmt.Fprintln(out, style.Faint("(no output)"))
	}
	writeEscaped(out, r.stdout.String())
	if r.stderr.size > 0 {
		fmt.Fprintln(out, style.Faint("-- stderr"))
		writeEscaped(out, r.stderr.String())
	}
	fmt.Fprintln(out)
}

// writeEscaped writes a command's output as whole lines, with all control characters escaped except tabs. Colours are
// escaped, too, because one that stays on could hide the results of other hosts.
func writeEscaped(out *bufio.Writer, text string) {
	for line := range strings.Lines(text) {
		separator := ""
		for cell := range strings.SplitSeq(strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"), "\t") {
			fmt.Fprintf(out, "%s%s", separator, plan.Printable(cell))
			separator = "\t"
		}
		fmt.Fprintln(out)
	}
}
