package configtest

import (
	"context"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// A parser stands in for a program that has no test of its own. It objects only to a line that the program is certain to reject.
type parser func(ctx context.Context, h *host.Host, text string) (lineFault, error)

// A lineFault describes a rejected line. Its problem is "" if the file is valid.
type lineFault struct {
	line            int
	problem, advice string
	word            string // the faulty part of the line; may be ""
}

// parseFile runs the test's parser. The fault quotes nothing from a file that may hold secrets.
func (t Test) parseFile(ctx context.Context, h *host.Host) (fault string, err error) {
	f, err := t.row.parse(ctx, h, rootfs.Root(h.Root).Read(t.file))
	if err != nil || f.problem == "" {
		return "", err
	}
	fault = fmt.Sprintf("%s:%d: %s", host.Quoted(t.file), f.line, f.problem)
	if f.word != "" && !MayHoldSecrets(h, t.file) {
		fault += fmt.Sprintf(" %.60q", f.word)
	}
	if f.advice != "" {
		fault += "; " + f.advice
	}
	return fault, nil
}
