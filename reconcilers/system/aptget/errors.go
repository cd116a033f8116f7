package aptget

import (
	"errors"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// whyFailed converts the error of a failed command into a lock error, or into an Error with apt's message.
func (c Client) whyFailed(out host.Output, err error) error {
	if err == nil {
		return nil
	}
	if locked := lockedOut(c.w.Host, out); locked != nil {
		return locked
	}
	return refusal(out, err)
}

// An Error is a failure of apt or dpkg, with the message that the program printed.
type Error struct {
	Said string
	Err  error
}

func (e *Error) Error() string { return "apt refuses: " + e.Said }

func (e *Error) Unwrap() error { return e.Err }

// IsRemovalScripts reports whether a maintainer script failed during a removal or purge.
func (e *Error) IsRemovalScripts() bool {
	isRemoval := strings.Contains(e.Said, " (--remove): ") || strings.Contains(e.Said, " (--purge): ")
	return isRemoval && e.Script() != ""
}

// Script returns dpkg's description of the first maintainer script that failed, or "".
func (e *Error) Script() string {
	before, _, found := strings.Cut(e.Said, " script subprocess ")
	if !found {
		return ""
	}
	return strings.TrimSpace(before[strings.LastIndex(before, ": ")+1:])
}

// Diagnose returns apt's output, without the lines that it always prints.
func (e *Error) Diagnose() (cause string, found []host.Diagnostic) {
	_, all := host.Diagnose(e.Err)
	for _, d := range all {
		d.Lines = slices.DeleteFunc(d.Lines, func(line string) bool {
			return host.IsNoise(line) || line == "Errors were encountered while processing:"
		})
		if len(d.Lines) > 0 {
			found = append(found, d)
		}
	}
	return e.Error(), found
}

// refusal finds the reason for an error in the output of apt, dpkg and the packages' scripts.
func refusal(out host.Output, err error) error {
	var failed *host.CommandError
	if !errors.As(err, &failed) || failed.Code < 0 {
		return err
	}
	said := append(unmet(string(out.Stdout)), scriptErrors(string(out.Stdout)+"\n"+string(out.Stderr))...)
	explained, hasReason := len(said) > 0, false
	for _, line := range strings.Split(string(out.Stderr), "\n") {
		text := strings.TrimSpace(line)
		e, isError := strings.CutPrefix(text, "E: ")
		switch {
		case isError && explained && strings.HasPrefix(e, "The following information from --solver"):
			hasReason = false // apt 3 repeats the explanation at length
		case isError:
			said, hasReason = append(said, e), strings.HasSuffix(e, ":")
		case hasReason && strings.HasPrefix(line, " "):
			said[len(said)-1] += " " + text // the lines below a colon give the reason
		case len(said) == 0 && text != "" && !host.IsNoise(text):
			said = append(said, text)
		}
	}
	if len(said) == 0 {
		return err
	}
	for i := range said {
		said[i] = host.ShortenLine(strings.TrimSuffix(said[i], "."))
	}
	return &Error{strings.Join(said, "; "), err}
}

// unmet extracts the unmet dependencies from apt's output.
func unmet(stdout string) []string {
	var said []string
	inside := false
	for _, line := range strings.Split(stdout, "\n") {
		switch {
		case strings.HasPrefix(line, "The following packages have unmet dependencies"):
			inside = true
		case inside && strings.HasPrefix(line, " "):
			said = append(said, strings.Join(strings.Fields(line), " "))
		default:
			inside = false
		}
	}
	return said
}

// maxScriptLines is the number of lines of script output to show before dpkg's error.
const maxScriptLines = 5

// dpkgWorks matches dpkg's progress lines.
var dpkgWorks = pattern.Of(`^(Setting up|Unpacking|Preparing to unpack|Removing|` +
	`Purging configuration files for|Selecting|Processing triggers for|\(Reading database) `)

// scriptErrors extracts dpkg's errors, each preceded by the last lines that the failed script printed.
func scriptErrors(text string) []string {
	var said, before []string
	inError := false
	for _, line := range strings.Split(text, "\n") {
		line = strings.TrimRight(line, "\r ")
		switch {
		case strings.HasPrefix(line, "dpkg: error"), strings.HasPrefix(line, "dpkg: unrecoverable"):
			said = append(said, before[max(0, len(before)-maxScriptLines):]...)
			said = append(said, line)
			before, inError = nil, true
		case inError && strings.HasPrefix(line, " "):
			said[len(said)-1] += " " + strings.TrimSpace(line)
		case dpkgWorks().MatchString(line):
			before, inError = nil, false
		case line != "" && !host.IsNoise(line):
			before, inError = append(before, line), false
		}
	}
	return said
}
