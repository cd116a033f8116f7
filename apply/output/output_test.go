package output

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const secret = "QRSTUVWXYZ"

func redact(text string) string { return strings.ReplaceAll(text, secret, "#") }

func TestNeitherAWriteNorACutSplitsASecret(t *testing.T) {
	for _, separator := range []string{"", "\n", "\r"} {
		for _, size := range []int{7, 4099, 1 << 20} {
			var shown strings.Builder
			r := &Recorder{Redact: redact, OnLines: func(lines string) { shown.WriteString(lines) }}
			stdout, stderr := r.NewStream(), r.NewStream()
			for chunk := range slices.Chunk([]byte(strings.Repeat(secret+"ab"+separator, 20_000)+"end"), size) {
				fmt.Fprintf(stdout, "%s", chunk)
				fmt.Fprintln(stderr, "noise")
			}
			kept, isCut := r.Close()
			if strings.ContainsAny(kept+shown.String(), secret) {
				t.Errorf("%q in writes of %d: a part of the secret shows", separator, size)
			}
			if !isCut || !strings.HasSuffix(kept, "end\n") {
				t.Errorf("%q in writes of %d: the end is missing, or the cut is not reported", separator, size)
			}
		}
	}
}

func TestExactlyTheEndIsKept(t *testing.T) {
	for _, lines := range []int{0, 1, MaxKept / 8, MaxKept/8 + 1, MaxKept} {
		var all strings.Builder
		r := &Recorder{Redact: redact}
		w := r.NewStream()
		for n := range lines {
			fmt.Fprintf(w, "%07d\n", n)
			fmt.Fprintf(&all, "%07d\n", n)
		}
		if kept, isCut := r.Close(); kept != all.String()[max(all.Len()-MaxKept, 0):] || isCut != (all.Len() > MaxKept) {
			t.Errorf("of %d bytes, %d are kept; cut: %t", all.Len(), len(kept), isCut)
		}
	}
}

func TestTheLastWholeLineIsReportedWhileTheProgramRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		r := &Recorder{Redact: redact, OnLastLine: func(line string) { got = append(got, line) }}
		fmt.Fprint(r.NewStream(), "one\n\x1b[1mtwo\x1b[0m "+secret+"\n\nQRS")
		time.Sleep(time.Second)
		r.Close()
		time.Sleep(time.Second)
		if !slices.Equal(got, []string{"two #"}) {
			t.Errorf("got %q", got)
		}
	})
}
