package backup

import (
	"strings"

	"golem/reconcilers/backup/dumplog"
)

// checkDumps fails for the objects that a restore left out, and for a failed verification, until a person accepts them.
func checkDumps(store dumplog.Store) error {
	log, err := store.Read()
	if sentences := log.Failures(); len(sentences) > 0 {
		return failure(strings.Join(sentences, " "))
	}
	return err
}

// accept answers the open faults in the log of each named database. Only for the other names does it accept a loss of data,
// so that nobody accepts an empty database along with a missing index.
func accept(state *hostState, store dumplog.Store, names []string) error {
	log, err := store.Read()
	if err != nil {
		return err
	}
	var ofLosses []string
	for _, name := range names {
		if len(log.Accept(name)) == 0 || state.dirs.isPending(name) {
			ofLosses = append(ofLosses, name)
		}
	}
	if len(ofLosses) > 0 {
		if err := state.accept(ofLosses); err != nil {
			return err
		}
	}
	var sentences []string
	err = store.Update(func(log *dumplog.Log) {
		for _, name := range names {
			sentences = append(sentences, log.Accept(name)...)
		}
	})
	if err == nil && len(sentences) > 0 {
		state.out.sayf("%s", strings.Join(sentences, "\n"))
	}
	return err
}
