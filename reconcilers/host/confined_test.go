package host

import (
	"strings"
	"testing"
	"time"
)

func TestAConfinedHostRunsAChangeOnlyIfItIsPassedTheRoot(t *testing.T) {
	h, err := OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.IsConfined = true
	if _, err := h.Change(t.Context(), time.Minute, "true", "--root="+h.Root); err != nil {
		t.Errorf("with the root: %v", err)
	}
	if _, err := h.Change(t.Context(), time.Minute, "true"); err == nil || !strings.Contains(err.Error(), "would change this machine") {
		t.Errorf("without the root: %v", err)
	}
}
