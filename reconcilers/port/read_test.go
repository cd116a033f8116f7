package port_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestReadFileGivesAWholeFileOrAnError(t *testing.T) {
	long := strings.Repeat("a line\n", 100_000)
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	etc := h.Root + "/etc"
	err = errors.Join(os.Mkdir(etc, 0o755), os.WriteFile(etc+"/long", []byte(long), 0o644),
		os.WriteFile(etc+"/huge", []byte("begins well\n"), 0o644), os.Truncate(etc+"/huge", host.MaxEditSize+1))
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{"/etc/long": long, "/etc/none": "", "/none/none": "", "/etc/long/none": ""} {
		if got, err := port.ReadFile(h, file); got != want || err != nil {
			t.Errorf("%s: %d bytes, want %d: %v", file, len(got), len(want), err)
		}
	}
	for _, file := range []string{"/etc/huge", "/etc"} {
		if got, err := port.ReadFile(h, file); got != "" || err == nil || port.ReadOrEmpty(h, file) != "" {
			t.Errorf("%s: %d bytes: %v", file, len(got), err)
		}
	}
}
