package upgrade

import (
	"fmt"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// lookEvery is the interval for polling apt's progress.
const lookEvery = 3 * time.Second

// showProgress shows apt's progress in steps of 10%, until the returned function is called.
func (k *work) showProgress(h *host.Host) (stop func()) {
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		end, shown := func() {}, 0
		for {
			select {
			case <-stopped:
				end()
				return
			case <-time.After(lookEvery):
			}
			entries, _, err := dpkg.ReadEntries(h, k.record.Native)
			if err != nil {
				continue // dpkg is writing its status; retry at the next poll
			}
			if text, tenths := k.record.progress(entries); tenths > shown {
				end()
				end, shown = h.Doing(text), tenths
			}
		}
	}()
	return func() {
		close(stopped)
		<-ended
	}
}

// progress returns dpkg's progress as a message, and as a number from 0 to 10.
func (r *Record) progress(now dpkg.Entries) (text string, tenths int) {
	unpacked, done := 0, 0
	for _, p := range r.Packages {
		is := now.Package(p.Name)
		if is.InstalledVersion() == p.To && !is.Unfinished() {
			unpacked, done = unpacked+1, done+1
		} else if is.Version == p.To {
			unpacked++
		}
	}
	all := len(r.Packages)
	return fmt.Sprintf("%d of %d packages are unpacked, %d are set up", unpacked, all, done), 10 * (unpacked + done) / (2 * all)
}
