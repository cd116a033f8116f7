package access

import (
	"encoding/json"
	"reflect"
	"testing"

	"golem/reconcilers/host"
)

// TestTheJournalStoresACLsInTheirBinaryXattrFormat holds the form that released journals have.
func TestTheJournalStoresACLsInTheirBinaryXattrFormat(t *testing.T) {
	const journal = `{"tag":2,"id":1001,"paths":[{"path":"/d","access":"AgAAAAEABgD/////AgAEAOkDAAAEAAQA/////xAABAD/////IAAAAP////8="}]}`
	s := State{Tag: host.ACLUser, ID: 1001, Paths: []pathACLs{{Path: "/d", Access: host.ModeACL(0o640).Put(host.ACLUser, 1001, 4)}}}
	if is := string(host.Encode(s)); is != journal {
		t.Errorf("it is encoded as %s", is)
	}
	var read State
	if err := json.Unmarshal([]byte(journal), &read); err != nil || !reflect.DeepEqual(read, s) {
		t.Errorf("it is read as %+v, %v", read, err)
	}
}
