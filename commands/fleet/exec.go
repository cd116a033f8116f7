package fleet

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/commands/display"
	"golem/commands/fleet/rollout"
	"golem/internal/phrases"
)

// ExecOptions describe a command for golem exec (docs/design/remote.md).
type ExecOptions struct {
	Args    []string      // one line for sh, or several literal words
	Timeout time.Duration // for each host; 0 means no limit
	Input   []byte        // what Exec sends to each host
}

// waitingInterval is the time between two messages about the hosts that still run, if there is no live view.
var waitingInterval = 10 * time.Second

// Exec runs a command on each host, and prints the results when all have ended.
func (f *Fleet) Exec(ctx context.Context, o ExecOptions) (int, error) {
	defer f.setUp()()
	results := map[*target]*execResult{}
	for _, t := range f.targets {
		results[t] = newExecResult(outputLimit(len(f.targets)))
	}
	var running sync.Map
	stopReporting := f.reportRunning(&running)
	endNotice := display.OnInterrupt(ctx, func() {
		f.progress.pause(func() {
			f.Screen.PrintMessage("interrupted; stopping the command. Press Ctrl-C again to leave it running.")
		})
	})
	f.execBatches().Run(ctx, func(h *hostRun) rollout.Status {
		t := h.first()
		running.Store(t, true)
		defer running.Delete(t)
		r := results[t]
		c := &remoteCommand{
			dialer: f.dialer, host: t.Host, ExecOptions: o,
			stdin: bytes.NewReader(o.Input), stdout: f.showLastLine(t, r.stdout), stderr: f.showLastLine(t, r.stderr),
		}
		code, err := c.run(ctx)
		t.hasStarted, t.err = c.hasStarted, r.finish(code, err)
		t.firstOutcome = &Outcome{} // for the progress view
		if r.code != exitOK {
			t.firstOutcome.Code = exitPartial
			return rollout.Failed
		}
		return rollout.Done
	})
	endNotice()
	stopReporting()
	f.progress.stop()
	f.warnOfOutputError(f.showExec(results))
	switch {
	case ctx.Err() != nil:
		return exitInterrupted, nil
	case slices.ContainsFunc(f.targets, func(t *target) bool { return results[t].code != exitOK }):
		return exitPartial, nil
	}
	return exitOK, nil
}

// execBatches returns the order of the hosts. Their needs count only under a limit of failures: a mere question goes to all hosts at once.
func (f *Fleet) execBatches() rollout.Batched[*hostRun] {
	order := f.order
	if f.MaxFailures < 0 {
		order = rollout.NewOrder(f.hosts, func(*hostRun) rollout.Member { return rollout.Member{} }, rollout.Forward)
	}
	return rollout.Batched[*hostRun]{Order: order, Size: f.Batch, MaxFailures: f.MaxFailures, EachHost: f.forEachHost}
}

// ExecRaw runs a command on the only host, with the user's standard streams, and returns the command's exit code.
func (f *Fleet) ExecRaw(ctx context.Context, o ExecOptions) (int, error) {
	f.Command.Quiet = true
	defer f.setUp()()
	t := f.targets[0]
	c := &remoteCommand{dialer: f.dialer, host: t.Host, ExecOptions: o, stdin: f.Screen.Stdin, stdout: f.Screen.Out, stderr: f.Screen.Err, isRaw: true}
	code, err := c.run(ctx)
	if err == nil {
		return code, nil
	}
	if !isBrokenPipe(err) {
		f.Screen.PrintError(phrases.WrapWithHint(fmt.Errorf("%s: %w", t.Name, err), phrases.HintOf(err)))
	}
	if ctx.Err() != nil {
		return exitInterrupted, nil
	}
	return exitPartial, nil
}

// reportRunning regularly names the targets in running, unless the live view shows them or the output is JSON.
func (f *Fleet) reportRunning(running *sync.Map) (stop func()) {
	if f.progress.isDrawing() || f.Command.Format != Text {
		return func() {}
	}
	done, began := make(chan struct{}), time.Now()
	var reporting sync.WaitGroup
	reporting.Go(func() {
		display.Repeat(waitingInterval, done, func() {
			if busy := f.filterTargets(func(t *target) bool { _, ok := running.Load(t); return ok }); len(busy) > 0 {
				f.progress.pause(func() {
					f.Screen.PrintMessage(fmt.Sprintf("still running after %s: %s", time.Since(began).Round(time.Second), joinNames(busy)))
				})
			}
		})
	})
	return func() {
		close(done)
		reporting.Wait()
	}
}

// showLastLine returns a writer to w that also shows the last line of each write in the host's status line.
func (f *Fleet) showLastLine(t *target, w io.Writer) io.Writer {
	if !f.progress.isDrawing() {
		return w
	}
	return io.MultiWriter(w, lastLineWriter(func(line string) { f.progress.setActivity(t.Host, "running"+outputSeparator+line) }))
}

type lastLineWriter func(line string)

func (show lastLineWriter) Write(p []byte) (int, error) {
	const widestLine = 512
	end := strings.TrimSpace(string(p[max(len(p)-widestLine, 0):]))
	if line := end[strings.LastIndexAny(end, "\r\n")+1:]; line != "" {
		show(strings.ReplaceAll(line, "\t", " "))
	}
	return len(p), nil
}
