package restic

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// maxKeptLines limits the lines of each sort that a backupLog keeps. restic may print one for each file.
const maxKeptLines = 100

// A backupLog is an io.Writer that judges each line of `restic backup --json` as it comes.
type backupLog struct {
	sources  []string
	progress func(bytesDone int64)

	lines            lineBuffer
	id               string   // of the snapshot
	skipped          []string // the messages on sources that were gone; restic before 0.19 then still exits 0
	hasVanishedFiles bool     // a program has deleted files below a source, which is no fault
	remarks, errors  []string // as restic has printed them
}

// reset prepares the log for another attempt.
func (l *backupLog) reset() { *l = backupLog{sources: l.sources, progress: l.progress} }

func (l *backupLog) Write(p []byte) (int, error) {
	l.lines.split(p, l.judge)
	return len(p), nil
}

func (l *backupLog) judge(line []byte) {
	var event struct {
		Type       string `json:"message_type"`
		BytesDone  int64  `json:"bytes_done"`
		SnapshotID string `json:"snapshot_id"`
	}
	_ = json.Unmarshal(line[max(0, bytes.IndexByte(line, '{')):], &event) // plain text has no type; a status may follow a terminal's codes
	switch event.Type {
	case "summary":
		l.id = fmt.Sprintf("%.8s", event.SnapshotID)
	case "status", "verbose_status":
		if event.BytesDone > 0 {
			l.progress(event.BytesDone)
		}
	default:
		for _, message := range messagesIn(string(line)) {
			l.judgeMessage(message, string(line), event.Type == "error")
		}
	}
}

func (l *backupLog) judgeMessage(message, line string, isOnFile bool) {
	isOnSource := slices.ContainsFunc(l.sources, func(source string) bool { return strings.HasPrefix(message, source+": ") })
	switch {
	case strings.HasSuffix(message, ", skipping"):
		l.skipped = append(l.skipped, strings.TrimSuffix(message, ", skipping"))
	case isOnFile && !isOnSource && hasVanished(message):
		l.hasVanishedFiles = true
	case isRemark(message):
		l.remarks = keepLine(l.remarks, line)
	default:
		l.errors = keepLine(l.errors, line)
	}
}

// keepLine adds a line to a list. Once the list is full, the line replaces the last one, which may say why restic gave up.
func keepLine(lines []string, line string) []string {
	return append(lines[:min(len(lines), maxKeptLines-1)], line)
}

// kept returns the lines that may explain a failure.
func (l *backupLog) kept() []byte {
	return []byte(strings.Join(slices.Concat(l.errors, l.remarks, []string{string(l.lines.rest)}), "\n"))
}

// hasVanished reports whether a message is about a file that does not exist any more.
func hasVanished(message string) bool {
	if file, isUnexplained := strings.CutSuffix(message, ": cannot be read"); isUnexplained {
		_, err := os.Lstat(file)
		return errors.Is(err, fs.ErrNotExist)
	}
	return containsAny(message, "no such file or directory")
}

// isRemark reports whether a message is only restic's summary of its errors, or announces another attempt.
func isRemark(message string) bool {
	return containsAny(message, "at least one source", "failed to read all source", "retrying after", "operation successful after")
}
