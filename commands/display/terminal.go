package display

import (
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/plan"
)

// TerminalSize returns the size of a terminal, or 80 by 24 if that is unknown.
func TerminalSize(f *os.File) (columns, rows int) {
	got, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil || got.Col == 0 || got.Row == 0 {
		return 80, 24
	}
	return int(got.Col), int(got.Row)
}

// SentencePrinter returns a function that prints text, escaped and wrapped to the terminal's width.
func SentencePrinter(text string) func(*plan.Printer) error {
	return func(out *plan.Printer) error {
		return out.Printf("%s\n", strings.Join(plan.Wrap(plan.Printable(text), out.Columns(0)), "\n"))
	}
}

// Repeat calls do after each interval, until stop is closed.
func Repeat(interval time.Duration, stop <-chan struct{}, do func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
			do()
		}
	}
}
