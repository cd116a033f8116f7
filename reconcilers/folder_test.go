package reconcilers_test

import (
	"reflect"
	"runtime"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// folderOf returns the folder of the package that checks a kind's arguments or, if there is no Check, builds its key.
func folderOf(k scrolls.Kind) string {
	for _, function := range []any{k.Check, k.Identity, k.Shape} {
		if f := reflect.ValueOf(function); !f.IsNil() {
			folder, _, _ := strings.Cut(strings.TrimPrefix(runtime.FuncForPC(f.Pointer()).Name(), "golem/reconcilers/"), ".")
			return folder
		}
	}
	return ""
}

func TestTheSourceFolderOfAKindIsFoundEvenIfItsCheckFieldIsNil(t *testing.T) {
	k := port.KindOf("hostname").Kind
	k.Check = nil
	if got := folderOf(k); got != "kinds/hostname" {
		t.Errorf("the folder is %q", got)
	}
}
