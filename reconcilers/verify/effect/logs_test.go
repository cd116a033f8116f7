package effect

import (
	"os"
	"strings"
	"testing"
)

func writeLog(t *testing.T, text string) string {
	t.Helper()
	name := t.TempDir() + "/error.log"
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestALongLineOfALogFileIsRead(t *testing.T) {
	long := "error: " + strings.Repeat("x", 5000)
	if lines := readLogFile(writeLog(t, long+"\n"), 0, maxFileBytes); len(lines) != 1 || lines[0].text != long {
		t.Errorf("got %d lines, want the long one", len(lines))
	}
}
