package passwd

import (
	"errors"
	"os"
	"reflect"
	"testing"

	"golem/reconcilers/host"
)

func TestProcessesInContainersAreLeftOut(t *testing.T) {
	root := t.TempDir()
	for pid, ns := range map[string]string{"self": "pid:[1]", "7": "pid:[1]", "10": "pid:[1]", "8": "pid:[2]"} {
		dir := root + "/proc/" + pid
		status := "Name:\tapp\nState:\tS (sleeping)\nUid:\t5\t6\nGid:\t7\nGroups:\t8 9\n"
		if pid == "10" {
			status = "Name:\tdead\nState:\tZ (zombie)\n"
		}
		err := errors.Join(os.MkdirAll(dir+"/ns", 0o755), os.Symlink(ns, dir+"/ns/pid"), os.WriteFile(dir+"/status", []byte(status), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	want := []Process{
		{PID: 7, Name: "app", IDs: []ID{{false, 5}, {false, 6}, {true, 7}, {true, 8}, {true, 9}}},
		{PID: 10, Name: "dead", Zombie: true},
	}
	if got := Processes(h); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
