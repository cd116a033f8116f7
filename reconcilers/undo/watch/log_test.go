package watch

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/state"
)

func TestReadNeverModifiesALogAndRecoverTruncatesOnlyAHalfWrittenEntry(t *testing.T) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	logs, name := state.LogsBeside(t.TempDir()+"/journal"), state.StepLog(1)
	file, err := logs.Begin(name)
	err = errors.Join(err, os.WriteFile(h.Root+"/f", []byte("original\n"), 0o600))
	if err := errors.Join(err, Record(h, file, "", []string{"/f"}, func() error { return os.Remove(h.Root + "/f") })); err != nil {
		t.Fatal(err)
	}
	content := func() string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	whole := content()
	_, released, _ := strings.Cut(whole, "\n") // an earlier release wrote no header
	rotten := strings.Replace(released, "original", "Original", 1)
	for _, c := range []struct {
		name, text string
		isRead     bool
		recovered  string // "": the log is refused
	}{
		{"whole", whole, true, whole},
		{"torn", whole + `{"pa`, true, whole},
		{"a wrong path", strings.Replace(whole, `"/f"`, `"/g"`, 1), false, ""},
		{"a wrong original", strings.Replace(whole, "original", "Original", 1), false, ""},
		{"cut after an entry", whole[:strings.Index(whole, `{"path"`)], false, ""},
		{"released", released, true, released},
		{"released with a wrong original", rotten, false, rotten}, // an undo checks each hash as it restores
		{"released and torn", released + `{"pa`, false, released},
		{"released with a wrong entry", strings.Replace(released, `{"path"`, `X"path"`, 1), false, ""},
	} {
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(logs, name); (err == nil) != c.isRead || content() != c.text {
			t.Errorf("%s: reading leaves %q: %v", c.name, content(), err)
		}
		_, err := Recover(h, logs, name)
		isRight := err == nil && content() == c.recovered
		if c.recovered == "" {
			isRight = errors.As(err, new(*state.LogError)) && content() == c.text
		}
		if !isRight {
			t.Errorf("%s: recovery leaves %q: %v", c.name, content(), err)
		}
	}
}
