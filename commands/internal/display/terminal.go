package display

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"golem/plan"
)

// TerminalSize returns the size of a terminal, or the usual one if it does not say.
func TerminalSize(f *os.File) (columns, rows int) {
	got, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil || got.Col == 0 || got.Row == 0 {
		return 80, 24
	}
	return int(got.Col), int(got.Row)
}

// Sentence is a text for tell: one line, which a terminal has wrapped between words.
func Sentence(text string) func(*plan.Printer) error {
	return func(out *plan.Printer) error {
		return out.Printf("%s\n", strings.Join(plan.Wrap(plan.Printable(text), out.Columns(0)), "\n"))
	}
}
