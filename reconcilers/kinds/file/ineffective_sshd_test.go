package file

import (
	"reflect"
	"slices"
	"testing"

	"golem/reconcilers/system/sshd"
	"golem/scrolls"
)

func TestTheSettingsOfAnEntryAreFoundWithoutResolvingAPathForEachLine(t *testing.T) {
	lines := func(file, keyword string) sshd.Config {
		return slices.Repeat(sshd.Config{{File: file, Keyword: keyword}}, 100)
	}
	config := slices.Concat(lines("/main", "port"), lines("/drop-in", "allowusers"), lines("/main", "allowusers"))
	var asked []string
	found := sshdSettingsOf(&scrolls.Glyph{Kind: EntryKind.Name, Attrs: scrolls.Attrs{"path": sshd.ConfigFile, "key": "AllowUsers"}}, config, func(file string) bool {
		asked = append(asked, file)
		return file == "/main"
	})
	if !reflect.DeepEqual(found, [][]int{{200}}) || !slices.Equal(asked, []string{"/main", "/drop-in", "/main"}) {
		t.Errorf("found %v, after asking about %v", found, asked)
	}
}
