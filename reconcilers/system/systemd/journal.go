package systemd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
)

// maxJournalBytes bounds each read of the journal, however much a server writes.
const maxJournalBytes = 4 << 20

// A LogEntry is one message in systemd's journal.
type LogEntry struct {
	Text     string
	Raw      string        // the message as it was sent, if that is not plain text
	IsUrgent bool          // the priority is err or higher
	At       time.Duration // by the monotonic clock
	Time     time.Time     // when the message was sent, or else when journald read it
	// JobType is set in systemd's messages about a job, like "reload". JobResult is set in the last of them, like "done".
	JobType, JobResult string

	invocation string // systemd's ID for one run of a unit; empty if the process was gone when journald read its output
	bySystemd  bool
}

// ReadJournal returns the entries that journalctl selects, from all journal namespaces and however long they are.
// With an error, it returns the entries that were read until then.
func ReadJournal(ctx context.Context, h *host.Host, timeout time.Duration, selection ...string) ([]LogEntry, error) {
	argv := append([]string{
		"journalctl", "--no-pager", "--quiet", "--output=json",
		"--output-fields=MESSAGE,PRIORITY,INVOCATION_ID,USER_INVOCATION_ID,_SYSTEMD_INVOCATION_ID," +
			"JOB_TYPE,JOB_RESULT,_SOURCE_REALTIME_TIMESTAMP",
	}, selection...)
	run := func(options ...string) (host.Output, error) {
		return h.Do(ctx, host.Command{Argv: slices.Concat(argv, options), Timeout: timeout, MaxOutput: maxJournalBytes})
	}
	out, err := run("--all", "--namespace=*")
	if messageContains(err, []string{"--namespace"}) { // systemd before 245 has no namespaces
		out, err = run("--all")
	}
	failed, hasRun := errors.AsType[*host.CommandError](err)
	isSearch := slices.ContainsFunc(selection, func(option string) bool { return strings.HasPrefix(option, "--grep") })
	failedSilently := hasRun && failed.Code == 1 && len(out.Stderr)+len(out.Stdout) == 0
	if isSearch && failedSilently {
		return nil, nil // journalctl found nothing
	}
	return parseJournal(out.Stdout), err
}

// parseJournal decodes journalctl's JSON. It skips a record that a limit has cut.
func parseJournal(records []byte) (entries []LogEntry) {
	for line := range bytes.Lines(records) {
		var record struct {
			Message     json.RawMessage `json:"MESSAGE"`
			Priority    string          `json:"PRIORITY"`
			Time        int64           `json:"__MONOTONIC_TIMESTAMP,string"`
			AboutSystem string          `json:"INVOCATION_ID"`
			AboutUser   string          `json:"USER_INVOCATION_ID"`
			Sender      string          `json:"_SYSTEMD_INVOCATION_ID"`
			Sent        int64           `json:"_SOURCE_REALTIME_TIMESTAMP,string"`
			Received    int64           `json:"__REALTIME_TIMESTAMP,string"`
			JobType     string          `json:"JOB_TYPE"`
			JobResult   string          `json:"JOB_RESULT"`
		}
		if json.Unmarshal(line, &record) != nil {
			continue
		}
		var text string
		var binary []byte // journalctl prints a message with control characters as an array of numbers
		if json.Unmarshal(record.Message, &text) != nil && json.Unmarshal(record.Message, &binary) == nil {
			text = string(binary)
		}
		priority, err := strconv.Atoi(record.Priority)
		about := cmp.Or(record.AboutSystem, record.AboutUser)
		entries = append(entries, LogEntry{
			Text: PlainText(text), Raw: string(binary), IsUrgent: err == nil && priority <= 3, At: time.Duration(record.Time) * time.Microsecond,
			Time: time.UnixMicro(cmp.Or(record.Sent, record.Received)), JobType: record.JobType, JobResult: record.JobResult,
			invocation: cmp.Or(about, record.Sender), bySystemd: about != "",
		})
	}
	return entries
}

// Since returns the option with which journalctl selects the lines from a time on.
func Since(t time.Time) string { return fmt.Sprintf("--since=@%d.%06d", t.Unix(), t.Nanosecond()/1000) }

// FlushJournal waits until journald has stored the lines that were written before the call.
func FlushJournal(ctx context.Context, h *host.Host) error {
	_, err := h.Query(ctx, 3*time.Second, "journalctl", "--sync")
	return err
}
