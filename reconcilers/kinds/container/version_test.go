package container

import "testing"

// TestEngineVersionsAreParsed has what engines were seen to say of themselves.
func TestEngineVersionsAreParsed(t *testing.T) {
	for text, want := range map[string]release{"20.10.24+dfsg1\n": {20, 10}, "4.3.1\n": {4, 3}, "5.4.2": {5, 4}, "29.0.0-rc.1": {29, 0}} {
		if got, ok := parseRelease(text); !ok || got != want {
			t.Errorf("%q is read as %v", text, got)
		}
	}
	for _, text := range []string{"", "\n", "nonsense", "4"} {
		if got, ok := parseRelease(text); ok {
			t.Errorf("%q is read as %v", text, got)
		}
	}
	if (release{5, 1}).before(5, 1) || !(release{4, 9}).before(5, 1) || (release{6, 0}).before(5, 1) {
		t.Error("releases are out of order")
	}
}

// TestListsOfContainersAreRead has answers of podman 4.3 and docker 20.10.
func TestListsOfContainersAreRead(t *testing.T) {
	e := engine{name: "podman"}
	all, err := e.readList(`[{"Id":"aa","Names":["web"],"Labels":{"x":"a\nb"}},{"Id":"bb","Names":["db"],"Labels":null}]`)
	if err != nil || len(all) != 2 || all[0].ID != "aa" || all[0].name() != "web" || all[1].name() != "db" {
		t.Errorf("podman's are read as %v, %v", all, err)
	}
	all, err = e.readList(`{"ID":"aa","Names":"user/db,data","Labels":"x=a\nb"}` + "\n" + `{"ID":"bb","Names":"user","Labels":""}` + "\n")
	if err != nil || len(all) != 2 || all[0].name() != "data" || all[1].ID != "bb" || all[1].name() != "user" {
		t.Errorf("docker's are read as %v, %v", all, err)
	}
	for _, text := range []string{"", "[]", "null"} {
		if all, err := e.readList(text); err != nil || len(all) != 0 {
			t.Errorf("%q is read as %v, %v", text, all, err)
		}
	}
	if _, err := e.readList("Error: what?"); err == nil {
		t.Error("nonsense is read")
	}
}
