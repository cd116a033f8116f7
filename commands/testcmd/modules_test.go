package testcmd

import (
	"strings"
	"testing"
)

func TestACopyThatDoesNotKnowHostTestIsRefusedOnlyWithANetwork(t *testing.T) {
	for _, module := range outwardModules {
		file := `file "` + strings.ReplaceAll(module.file, "*", "shop") + `" `
		old, updated := loadText(t, file+`{ content = "myhost.test" } # host.test`), loadText(t, file+`{ content = host.test }`)
		if _, err := checkModules(old, true); err == nil {
			t.Errorf("an old copy of %s gets a network", module.name)
		}
		if _, err := checkModules(old, false); err != nil {
			t.Error(err)
		}
		if named, err := checkModules(updated, true); err != nil || len(named) != 1 {
			t.Errorf("an updated copy of %s: %q, %v", module.name, named, err)
		}
	}
}
