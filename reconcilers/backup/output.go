package backup

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"

	"golem/internal/phrases"
)

// An output prints results and progress. A terminal gets one line of progress that changes; a pipe gets a few lines.
type output struct {
	file  *os.File
	width int // 0 if the file is no terminal
	// remote, if set, shows the progress on the machine of --on, which gets the file only at the end.
	remote func(text string) (ended func())

	warnings []string // for `golem status`

	task             string
	began, lastShown time.Time
}

func newOutput(file *os.File, remote func(string) func()) *output {
	width, _, _ := term.GetSize(int(file.Fd())) // it fails for a pipe
	return &output{file: file, width: width, remote: remote}
}

// sayf prints a line that stays.
func (o *output) sayf(format string, args ...any) {
	o.clear()
	fmt.Fprintf(o.file, format+"\n", args...)
}

// warnf prints a warning about the backup. `golem status` repeats it until the next backup.
func (o *output) warnf(format string, args ...any) {
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")
	if !slices.Contains(o.warnings, text) {
		o.warnings = append(o.warnings, text)
		o.sayf("Warning: %s", text)
	}
}

// beginf shows that a task begins.
func (o *output) beginf(format string, args ...any) {
	o.task, o.began = fmt.Sprintf(format, args...), time.Now()
	o.show(o.task)
}

// advance shows how many bytes of the current task are done. The total is 0 if it is unknown.
func (o *output) advance(done, total int64) {
	pause := min(time.Minute, max(3*time.Second, time.Since(o.began)/10))
	switch {
	case o.width == 0 && time.Since(o.lastShown) < pause:
	case total == 0:
		o.show(o.task + ": " + phrases.BytesText(done))
	default:
		o.show(fmt.Sprintf("%s: %d%%", o.task, min(99, 100*done/total)))
	}
}

func (o *output) show(text string) {
	o.lastShown = time.Now()
	switch {
	case o.remote != nil:
		o.remote(text) // the next text replaces this one
	case o.width == 0:
		fmt.Fprintln(o.file, text)
	default:
		fmt.Fprintf(o.file, "\r\x1b[K%s", runewidth.Truncate(text, o.width-1, "…"))
	}
}

// clear erases a terminal's line of progress.
func (o *output) clear() {
	if o.width > 0 && o.task != "" {
		fmt.Fprintf(o.file, "\r\x1b[K")
	}
	o.task = ""
}
