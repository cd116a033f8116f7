package changeset

import (
	"maps"
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/system/passwd"
)

func TestARestoredAccountAvoidsANumberThatIsTakenAtTheEndOfALongFile(t *testing.T) {
	tr := newTree(t, `seq 2000 6000 | sed 's|.*|user&:x:&:100::/home/user&:/bin/sh|' > etc/passwd; echo 'heir:x:110:100::/:/bin/sh' >> etc/passwd`)
	before := []replace.PathNode{{Path: passwd.PasswdFile, Node: host.FileNode([]byte("app:x:110:100::/:/bin/sh\n"))}}
	_, renumbered, err := AccountsBack(tr.w, before, []Account{{Name: "app"}})
	if want := map[passwd.ID]int{{Number: 110}: 111}; err != nil || !maps.Equal(renumbered, want) {
		t.Errorf("renumbered %v, want %v: %v", renumbered, want, err)
	}
	tr.must(os.Truncate(tr.w.Host.Root+passwd.PasswdFile, host.MaxEditSize+1))
	if _, _, err := AccountsBack(tr.w, before, []Account{{Name: "app"}}); err == nil {
		t.Error("no error for a file that golem cannot read whole")
	}
}
