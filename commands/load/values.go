package load

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"

	"golem/apply"
	"golem/internal/bounded"
	"golem/internal/phrases"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/scrolls/agefile"
)

// DataReader returns the function that reads data blocks on this host. Check SecretKeyErr after using it.
func (l *Loader) DataReader(ctx context.Context) DataReader {
	read := facts.ReadData(ctx, l.env.Host)
	return func(g *scrolls.Glyph) (map[string]string, error) {
		if g.Kind != facts.SecretKind {
			return read(g)
		}
		return l.secretKey.Derive(ctx, l.env, g)
	}
}

// SecretKeyErr returns any error from reading or creating the key for generated secrets. Callers must abort on this
// error, whereas other errors of data blocks fail only the affected leaves.
func (l *Loader) SecretKeyErr() error { return l.secretKey.Err }

// DataChanges reads the scroll's data blocks again, and returns a message for each whose result has changed.
func (l *Loader) DataChanges(ctx context.Context, scroll *scrolls.Scroll) []string {
	if scroll == nil {
		return nil
	}
	var changes []string
	read := l.DataReader(ctx)
	for _, d := range scroll.Data {
		values, err := read(d.Glyph)
		if (err != nil) != (d.Why != "") || (err == nil && valuesDiffer(d, values)) {
			changes = append(changes, d.Name+" is no longer what the plan was made of")
		}
	}
	return changes
}

// valuesDiffer reports whether any freshly read value differs from d.Values. A value missing from d counts as "".
// The placeholders of a postponed secret are random, and nothing is applied with them, so they count as equal.
func valuesDiffer(d *scrolls.Datum, fresh map[string]string) bool {
	if d.Values[scrolls.StandIn] != "" && fresh[scrolls.StandIn] != "" {
		return false
	}
	for name, value := range fresh {
		if d.Values[name] != value {
			return true
		}
	}
	return false
}

// ReportOutdatedDefaults adds a message to the report for each data block that fell back to its default for this run,
// but now reads a different value.
func (l *Loader) ReportOutdatedDefaults(ctx context.Context, scroll *scrolls.Scroll, report *apply.Report) {
	if scroll == nil || !report.Ran() {
		return
	}
	read := l.DataReader(ctx)
	for _, d := range scroll.Data {
		if !d.FellToDefault() {
			continue
		}
		if values, err := read(d.Glyph); err == nil && valuesDiffer(d, values) {
			report.Notes = append(report.Notes, fmt.Sprintf("This run used the default of %s, which has an answer now: apply again.", d.Name))
		}
	}
}

const maxPipeBytes = 16 << 20

// IsPipe reports whether a --var-file can be read only once, or only by this process: "-", <(…) or a named pipe.
func IsPipe(name string) bool {
	if name == "-" || name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") || strings.HasPrefix(name, "/proc/self/fd/") {
		return true
	}
	st, err := os.Stat(name)
	return err == nil && st.Mode()&os.ModeNamedPipe != 0
}

// readPipe returns the content of a --var-file that is a pipe, or nil for an ordinary file. It reads each pipe once.
func (l *Loader) readPipe(name string) ([]byte, error) {
	if text, ok := l.pipedVarFiles[name]; ok || !IsPipe(name) {
		return text, nil
	}
	in := l.env.UI.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("read variables: %w", err)
		}
		defer f.Close()
		in = f
	}
	text, err := bounded.ReadAll(in, maxPipeBytes)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read variables %s: %w", name, err)
	case len(text) == 0: // the writer, such as a decryption tool, may have failed: do not fall back to defaults
		return nil, phrases.WithHint(fmt.Sprintf("read variables %s: the pipe is empty", name), "check that the program that writes into it succeeds")
	}
	if l.pipedVarFiles == nil {
		l.pipedVarFiles = map[string][]byte{}
	}
	l.pipedVarFiles[name] = text
	return text, nil
}

// BufferPipes lets several loads share --var-file and --identity, which may be pipes that can be read only once.
func (l *Loader) BufferPipes() error {
	for _, file := range l.env.Global.VarFiles {
		if _, err := l.readPipe(file); err != nil {
			return err
		}
	}
	if l.readIdentity != nil {
		return nil
	}
	l.readIdentity = sync.OnceValues(func() ([]byte, error) { return agefile.ReadKeyFile(l.env.Global.Identity) })
	return nil
}
