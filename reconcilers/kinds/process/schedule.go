package process

import (
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// prepareNewSchedule is called before a step or its undo writes a timer's file. It renews the timer's stamp, so that no later
// start of the timer takes a time of the new schedule for a missed run. systemd.Manager.Reread does the same for a running timer.
func prepareNewSchedule(w *port.World, m single.Change[State]) error {
	timer := timerOf(m.Resource)
	file := systemd.Dir + "/" + timer
	from, to := m.From.at(file), m.To.at(file)
	if from == nil || to == nil {
		return nil
	}
	undoesRemoval := m.Undo && from.Node.Type == host.Absent
	if to.Node.Type != host.File || to.Node.Hash == from.Node.Hash || undoesRemoval {
		return nil
	}
	if m.Undo { // an interrupted undo may have restored the file without a daemon-reload
		replace.NoteUnitFile(w.Host, file)
	}
	return systemd.RenewStamp(w, timer)
}
