package systemd

import "testing"

func TestAServiceThatSystemdMayEndNeverSettles(t *testing.T) {
	for property, want := range map[string]int{
		"WatchdogUSec=0": 7, "RuntimeMaxUSec=infinity": 7,
		"WatchdogUSec=2s": 0, "RuntimeMaxUSec=1h": 0, "BindsTo=db.service": 0, "StopPropagatedFrom=db.service": 0, "LogNamespace=web": 0,
	} {
		if got := readUnit("web", "MainPID=7\n"+property).settlingPID; got != want {
			t.Errorf("with %s, the pid is %d, want %d", property, got, want)
		}
	}
}

func TestDeathsDifferByTheirUnitAndStatus(t *testing.T) {
	death := func(verb, id, state string) string {
		return Death(&Error{Unit: id, death: deathOf(verb, readUnit(id, "Id="+id+"\nExecMainCode=1\n"+state), true)})
	}
	const failed = "ActiveState=failed\nResult=exit-code\nExecMainStatus="
	first := death("start", "a.service", failed+"1")
	if first == "" || first != death("restart", "a.service", "ActiveState=activating\nSubState=auto-restart\nResult=exit-code\nExecMainStatus=1") {
		t.Error("two exits with one status are not the same death")
	}
	if first == death("start", "a.service", failed+"2") || first == death("start", "b.service", failed+"1") {
		t.Error("another status or unit is the same death")
	}
	if death("watch", "a.service", failed+"1")+death("reload", "a.service", "ActiveState=active")+death("start", "a.mount", failed+"1") != "" {
		t.Error("a check, a refused reload or a mount counts as a death")
	}
}
