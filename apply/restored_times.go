package apply

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// restoredTimes makes restored files look new while their triggers fire (docs/design/triggers.md). An undo gives a file its old
// modification time, and a server like bind does not reload a file that is older than the one that it has loaded.
//
// The journal has each old time before the file's time changes, so a recovery can restore it. A failure is only noted.
type restoredTimes struct {
	host   *host.Host
	writer *journalWriter
	files  map[string]*restoredFile // by path

	added    []*restoredFile // since the last call of expect
	isLoaded bool
	stored   string // the row's text
}

// restoredTimesRow is the journal's row for the files that have a new time, or whose trigger is due.
const restoredTimesRow = "restored_times"

// A restoredFile is a file that an undo has restored with its old time. The journal stores it as JSON.
type restoredFile struct {
	Path host.Bytes `json:"path"`
	// Old is the modification time in nanoseconds. New is the temporary one, or 0 while the file has none.
	Old      int64    `json:"old"`
	New      int64    `json:"new,omitempty"`
	Triggers []string `json:"triggers,omitempty"` // by name

	step *state.Step // nil if an earlier run has restored the file
}

func newRestoredTimes(h *host.Host, writer *journalWriter) *restoredTimes {
	return &restoredTimes{host: h, writer: writer, files: map[string]*restoredFile{}}
}

// add records that the undo of s, or s itself, has restored a file with the given modification time.
func (rt *restoredTimes) add(s *state.Step, path string, mtime int64) {
	rt.files[path] = &restoredFile{Path: host.Bytes(path), Old: mtime, step: s}
	rt.added = append(rt.added, rt.files[path])
}

// expect journals with the next commit which of the triggers follow the files that the steps have restored. After a
// crash, the next run may have to fire them.
func (rt *restoredTimes) expect(triggers []plan.Trigger) {
	isNew := false
	for _, t := range triggers {
		isNew = assignTrigger(t, rt.added) || isNew
	}
	rt.added = nil
	if isNew && rt.load() {
		rt.writer.enqueue(rt.store)
	}
}

// assignTrigger adds t to the files whose steps request it, and reports whether that is new for any. A restart reads every file anyway.
func assignTrigger(t plan.Trigger, files []*restoredFile) (isNew bool) {
	if len(files) == 0 || t.Action == "restart" || firesAsStep(t) {
		return false
	}
	name, requests := t.Name(), map[*state.Step]bool{}
	for _, f := range files {
		if f.step == nil || slices.Contains(f.Triggers, name) {
			continue
		}
		if _, isKnown := requests[f.step]; !isKnown {
			requests[f.step] = t.IsCalledBy(f.step)
		}
		if requests[f.step] {
			f.Triggers, isNew = append(f.Triggers, name), true
		}
	}
	return isNew
}

// renewFor is renew for t and for the other triggers of its resource, since one action serves them all.
func (rt *restoredTimes) renewFor(t plan.Trigger, all []plan.Trigger) {
	rt.renew(t)
	if len(rt.files) == 0 {
		return
	}
	for _, other := range all {
		if other.Sort == t.Sort && other.Resource == t.Resource && other.Name() != t.Name() {
			rt.renew(other)
		}
	}
}

// renew gives the current time to the restored files that a trigger is about to load.
func (rt *restoredTimes) renew(t plan.Trigger) {
	if !rt.load() {
		return
	}
	files := rt.sorted()
	assignTrigger(t, files)
	var renewed []*restoredFile
	for _, f := range files {
		if f.New == 0 && slices.Contains(f.Triggers, t.Name()) {
			f.New, renewed = time.Now().UnixNano(), append(renewed, f)
		}
	}
	if len(renewed) == 0 {
		return
	}
	dirs := rt.host.NewDirs()
	defer dirs.Close()
	err := rt.writer.journal.Do(rt.store)
	for i := 0; err == nil && i < len(renewed); i++ {
		err = rt.setTime(dirs, string(renewed[i].Path), renewed[i].Old, renewed[i].New)
	}
	if err != nil {
		rt.host.Unanswered.AddNote("%s may skip a restored file, because it looks older than the loaded one: %v.", t.Glyph.Key, err)
	}
}

// beforeBatch restores the old times that a batch could record as originals. Units and other paths record none of them.
func (rt *restoredTimes) beforeBatch(turns []*port.Turn) {
	if len(rt.files) == 0 || port.UnitOf(turns[0].Sort, turns[0].Resource) != "" {
		return
	}
	isRenewed := func(t *port.Turn) bool { return rt.files[t.Resource] != nil && rt.files[t.Resource].New != 0 }
	if turns[0].Sort != port.PathSort || slices.ContainsFunc(turns, isRenewed) {
		rt.restore(func(string) bool { return true })
	}
}

// recover restores the old times that a crashed run has left changed.
func (rt *restoredTimes) recover() {
	if rt.load() {
		rt.restore(func(string) bool { return true })
	}
}

// restore gives each renewed file its old time back. The journal keeps the files of the triggers that are still due.
func (rt *restoredTimes) restore(isDue func(trigger string) bool) {
	if !rt.isLoaded {
		return
	}
	dirs := rt.host.NewDirs()
	defer dirs.Close()
	var failures []error
	for _, f := range rt.sorted() {
		f.Triggers = slices.DeleteFunc(f.Triggers, func(name string) bool { return !isDue(name) })
		if f.New == 0 {
			continue
		}
		rt.host.MarkUnsynced()
		if err := rt.setTime(dirs, string(f.Path), f.New, f.Old); err != nil {
			failures = append(failures, err)
		} else {
			f.New = 0
		}
	}
	if rt.encode() != rt.stored {
		err := rt.host.Sync()
		if err == nil {
			err = rt.writer.journal.Do(rt.store)
		}
		failures = append(failures, err)
	}
	if err := errors.Join(failures...); err != nil {
		rt.host.Unanswered.AddNote("A restored file may keep a new modification time: %v.", err)
	}
}

// setTime changes a file's modification time from one value to another. It skips a file that somebody has written since.
func (rt *restoredTimes) setTime(dirs *host.Dirs, path string, from, to int64) error {
	const coarsest = int64(2 * time.Second) // FAT's resolution
	now, err := dirs.Look(path)
	isRoundedDown := now.Mtime%int64(time.Second) == 0 && now.Mtime < from && from-now.Mtime < coarsest
	isUntouched := now.Type == host.File && (now.Mtime == from || isRoundedDown)
	if err != nil || !isUntouched {
		return err
	}
	dir, name := host.Split(path)
	fd, err := dirs.Fd(dir)
	if err == nil {
		err = rt.host.MayChange("utimens", path)
	}
	if err == nil {
		accessed := unix.NsecToTimespec(time.Now().UnixNano()) // no undo restores the access time
		err = unix.UtimesNanoAt(fd, name, []unix.Timespec{accessed, unix.NsecToTimespec(to)}, unix.AT_SYMLINK_NOFOLLOW)
	}
	return host.Wrap(err, "set time of", path)
}

func (rt *restoredTimes) sorted() (files []*restoredFile) {
	for _, path := range slices.Sorted(maps.Keys(rt.files)) {
		files = append(files, rt.files[path])
	}
	return files
}

// load adds the journal's files once, and reports whether that has worked.
func (rt *restoredTimes) load() bool {
	if rt.isLoaded {
		return true
	}
	var earlier []*restoredFile
	text, err := rt.writer.journal.Meta(restoredTimesRow)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &earlier)
	}
	if err != nil {
		rt.host.Unanswered.AddNote("golem cannot read the modification times of restored files: %v.", err)
		return false
	}
	for _, f := range earlier {
		if rt.files[string(f.Path)] == nil {
			rt.files[string(f.Path)] = f
		}
	}
	rt.isLoaded, rt.stored = true, text
	return true
}

// encode returns the text of the journal's row.
func (rt *restoredTimes) encode() string {
	files := slices.DeleteFunc(rt.sorted(), func(f *restoredFile) bool { return f.New == 0 && len(f.Triggers) == 0 })
	if len(files) == 0 {
		return ""
	}
	return string(host.Encode(files))
}

func (rt *restoredTimes) store(tx *state.Tx) error {
	rt.stored = rt.encode()
	return tx.SetMeta(restoredTimesRow, rt.stored)
}

// hasDueTrigger reports whether a trigger of that name is left for the next run.
func (x *executor) hasDueTrigger(name string) bool {
	return slices.ContainsFunc(x.plan.Triggers, func(t plan.Trigger) bool { return t.Name() == name && x.triggers.IsDue(dueIDOf(t)) })
}
