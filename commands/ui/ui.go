// Package ui prints results and errors, and reads answers from the terminal. It redacts secrets from every error and
// warning, so its callers need not.
package ui

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"golem/apply"
	"golem/commands/display"
	"golem/commands/fleet"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// A UI holds the streams and output settings of one invocation.
type UI struct {
	Stdin, Stdout, Stderr *os.File

	JSON, Quiet, Brief, Verbose, NoColor bool // the flags of the same names

	Secrets *scrolls.Secrets // the values to redact; may be nil
	Job     *fleet.Job       // set if the output goes to another machine, which started this golem with --on
}

// PrintError writes err to stderr: HCL diagnostics with their source snippets, any other error as one line followed by
// its hint.
func (u *UI) PrintError(err error) {
	if all := SplitJoined(err); len(all) > 0 {
		for _, one := range all {
			u.PrintError(one)
		}
		return
	}
	if diags, ok := errors.AsType[*scrolls.Diagnostics](err); ok {
		width := cmp.Or(TerminalWidth(u.Stderr), 78)
		var text strings.Builder
		if werr := diags.Write(&text, uint(width), u.UsesColor(u.Stderr)); werr == nil {
			fmt.Fprintf(u.Stderr, "%s", u.Redactor().Redact(text.String()))
			return
		}
	}
	u.Warn("golem: ", err.Error())
	if hint := phrases.HintOf(err); hint != "" {
		u.Warn("hint: ", hint)
	}
}

// Redactor returns the secrets seen so far. It never returns nil.
func (u *UI) Redactor() *scrolls.Secrets { return cmp.Or(u.Secrets, &scrolls.Secrets{}) }

// OneLine redacts a message and shortens it to one line.
func (u *UI) OneLine(message string) string {
	line, _, _ := strings.Cut(strings.Replace(u.Redactor().RedactMessage(message), ":\n", ": ", 1), "\n")
	return host.ShortenLine(line)
}

// Warn writes prefix and the redacted text to stderr, wrapped to the terminal's width.
func (u *UI) Warn(prefix, text string) {
	const indent = "  "
	var lines []string
	for line := range strings.SplitSeq(prefix+u.Redactor().RedactMessage(text), "\n") {
		lines = append(lines, plan.Wrap(plan.Printable(strings.TrimRight(line, " \r")), max(TerminalWidth(u.Stderr)-len(indent), 0))...)
	}
	fmt.Fprintln(u.Stderr, strings.Join(lines, "\n"+indent))
}

// SplitJoined returns the errors that errors.Join combined into err, or nil if err has a message of its own.
func SplitJoined(err error) []error {
	if touched, ok := errors.AsType[*apply.TouchedError](err); ok && touched.Error() == err.Error() {
		err = touched.Err
	}
	joined, ok := err.(interface{ Unwrap() []error }) //nolint:errorlint // only the outermost error counts
	if !ok || len(joined.Unwrap()) == 0 || errors.Join(joined.Unwrap()...).Error() != err.Error() {
		return nil
	}
	return joined.Unwrap()
}

// UsesColor reports whether output to f is coloured, by default only on a terminal. --no-color, NO_COLOR (no-color.org)
// and CLICOLOR_FORCE (bixense.com/clicolors) override that. Under --on, the controller decides.
func (u *UI) UsesColor(f *os.File) bool {
	if u.Job != nil {
		return u.Job.Color && f == u.Stdout
	}
	if u.NoColor || os.Getenv("NO_COLOR") != "" {
		return false
	}
	if force := os.Getenv("CLICOLOR_FORCE"); force != "" && force != "0" {
		return true
	}
	return os.Getenv("TERM") != "dumb" && IsTerminal(f)
}

// TerminalWidth returns the number of columns of f, or 0 if f is not a terminal.
func TerminalWidth(f *os.File) int {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0
	}
	return int(size.Col)
}

// Printer returns a printer for human-readable text on stdout.
func (u *UI) Printer() *plan.Printer {
	width := TerminalWidth(u.Stdout)
	if u.Job != nil {
		width = cmp.Or(width, u.Job.Columns)
	}
	return plan.NewPrinter(u.Stdout, plan.Style{Color: u.UsesColor(u.Stdout), Width: width, Brief: u.Brief, Verbose: u.Verbose})
}

// PrintSentence writes a sentence to stdout, wrapped to the terminal's width.
func (u *UI) PrintSentence(text string) error { return display.SentencePrinter(text)(u.Printer()) }

// PrintResult prints a command's result: with --json as a JSON field of the given name, or else via the text callback.
func (u *UI) PrintResult(name string, value any, text func(*plan.Printer) error) error {
	if u.JSON {
		return plan.WriteJSON(u.Stdout, map[string]any{"format_version": plan.FormatVersion, name: value})
	}
	return text(u.Printer())
}

// WarnIfPrintFailed turns an error from printing a result into a warning, and always returns nil. Use it after making
// changes, when exit code 1 would wrongly mean that nothing was changed.
func (u *UI) WarnIfPrintFailed(err error) error {
	if err != nil && !errors.Is(err, unix.EPIPE) {
		u.PrintError(fmt.Errorf("print what was done: %w", err))
	}
	return nil
}

// NewDisplay returns a display that shows a run's progress on stdout.
func (u *UI) NewDisplay(quiet, asJSON bool) *display.Run {
	o := display.Options{Out: u.Stdout, Printer: u.Printer, Warn: func(text string) { u.Warn("golem: ", text) }, Quiet: quiet, JSON: asJSON}
	if j := u.Job; j != nil && !j.StreamStdout { // the controller shows the progress of all hosts together
		o.Log, o.OnActivity, o.Warn = j.LogLine, j.SendActivity, func(string) {}
		o.OmitPlan, o.FollowsPlan = j.OmitPlan, j.ApprovedPlan != nil
		j.SendEventLog = j.SendEventLog || (j.SendProgress && u.Verbose) // the log has the commands' output
	}
	return display.New(o)
}

// IsTerminal reports whether f is a terminal.
func IsTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
