package status

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTheSameFailedUnitsAreReportedOnceADay(t *testing.T) {
	journal := filepath.Join(t.TempDir(), "journal")
	if err := os.WriteFile(journal, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		hour   int64
		failed string
		answer error
		tells  bool
	}{
		{0, "", nil, false},
		{1, "dump", errors.New("no mail today"), true},
		{2, "dump", nil, true},
		{25, "dump", nil, false},
		{26, "dump", nil, true},
		{27, "dump renew", nil, true},
		{28, "", nil, false},
		{29, "dump renew", nil, true},
	} {
		told := false
		err := RemindOfFailedUnits(journal, "web", strings.Fields(step.failed), time.Unix(step.hour*3600, 0), func() error {
			told = true
			return step.answer
		})
		if told != step.tells || !errors.Is(err, step.answer) {
			t.Errorf("at hour %d: told is %t, with the error %v", step.hour, told, err)
		}
	}
}
