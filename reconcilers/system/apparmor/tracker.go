package apparmor

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"golem/reconcilers/host"
)

// A Tracker knows the profile files of a host from earlier looks. So it notices a removed file, whichever kind or program removed it.
type Tracker struct {
	host  *host.Host
	known *host.Profiles
}

// Of returns the host's Tracker.
func Of(h *host.Host) *Tracker {
	return &Tracker{host: h, known: &h.Run.Profiles}
}

// scan returns the present profile files. It reads only those that have changed since the last look.
func (t *Tracker) scan() (map[string]host.ProfileFile, error) {
	entries, err := os.ReadDir(path.Join(t.host.Root, Dir))
	if err != nil && !host.NoDir(err) {
		return nil, fmt.Errorf("list AppArmor's profiles: %w", err)
	}
	files := map[string]host.ProfileFile{}
	for _, entry := range entries {
		file := path.Join(Dir, entry.Name())
		info, err := os.Stat(path.Join(t.host.Root, file))
		if err != nil || !info.Mode().IsRegular() || !IsProfileFile(file) { // a link may lead nowhere
			continue
		}
		last, isKnown := t.known.Files[file]
		if !isKnown || !last.Modified.Equal(info.ModTime()) || last.Size != info.Size() {
			last = host.ProfileFile{Modified: info.ModTime(), Size: info.Size(), Names: namesIn(t.host, file)}
		}
		files[file] = last
	}
	return files, nil
}

// Look notes the present profile files. Call it before changes that may remove one.
func (t *Tracker) Look() error {
	loaded := loadedNames(t.host)
	if loaded == nil {
		return nil
	}
	now, err := t.scan()
	if err != nil {
		return err
	}
	if t.known.Files == nil {
		t.known.Files, t.known.Foreign, t.known.WasLoaded = map[string]host.ProfileFile{}, loaded, map[string]bool{}
		maps.DeleteFunc(t.known.Foreign, func(name string, _ bool) bool { return defines(now, name) })
	}
	maps.Copy(t.known.Files, now)
	return nil
}

func defines(files map[string]host.ProfileFile, name string) bool {
	for _, f := range files {
		if slices.Contains(f.Names, name) {
			return true
		}
	}
	return false
}

// Sync unloads the profiles whose files have gone since the last look, and loads those whose files have come back.
// If the kernel refuses that, the report says so.
func (t *Tracker) Sync(ctx context.Context, timeout time.Duration) error {
	if t.known.Files == nil {
		return nil
	}
	now, err := t.scan()
	if err != nil {
		return err
	}
	loaded := loadedNames(t.host)
	for _, file := range slices.Sorted(maps.Keys(t.known.Files)) {
		if _, exists := now[file]; exists {
			continue
		}
		for _, name := range t.known.Files[file].Names {
			t.known.WasLoaded[name] = loaded[name]
			if loaded[name] && !t.known.Foreign[name] && !defines(now, name) {
				t.unload(name, file)
				delete(loaded, name)
			}
		}
	}
	mustReturn := func(name string) bool {
		wasLoaded, isKnown := t.known.WasLoaded[name]
		mayHaveBeenLoaded := !isKnown && host.IsInUndo(ctx)
		return !loaded[name] && (wasLoaded || mayHaveBeenLoaded)
	}
	for _, file := range slices.Sorted(maps.Keys(now)) {
		if _, existed := t.known.Files[file]; !existed && slices.ContainsFunc(now[file].Names, mustReturn) {
			Load(ctx, t.host, timeout, file)
		}
	}
	t.known.Files = now
	return nil
}

// unload removes a profile by its name, as aa-remove-unknown does. apparmor_parser would need the file, and may be gone as well.
func (t *Tracker) unload(name, file string) {
	err := t.host.MayChange("unload profile", name)
	if err == nil {
		err = os.WriteFile(path.Join(t.host.Root, KernelDir, ".remove"), []byte(name), 0o600)
	}
	if err != nil {
		t.host.Unanswered.AddNote("The AppArmor profile %s stays loaded, although %s is gone: %v. To unload it, run: echo 'profile %q {}' | apparmor_parser -R",
			name, host.Quoted(file), err, name)
		return
	}
	t.known.Unloaded = append(t.known.Unloaded, name)
}

// Unloaded returns a sentence for each profile that golem has unloaded, and that is not loaded again.
func (t *Tracker) Unloaded() (sentences []string) {
	if len(t.known.Unloaded) == 0 {
		return nil
	}
	loaded := loadedNames(t.host)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(t.known.Unloaded))) {
		if !loaded[name] {
			sentences = append(sentences, fmt.Sprintf("golem unloaded the AppArmor profile %s, since its file is gone.", name))
		}
	}
	return sentences
}

// Load loads a file of profiles, as a boot would. Like a boot, it goes on after a failure, which the report names.
func Load(ctx context.Context, h *host.Host, timeout time.Duration, file string) {
	if _, err := h.Change(ctx, timeout, "apparmor_parser", "--replace", "--", file); err != nil {
		cause, _ := host.Diagnose(err)
		h.Unanswered.AddNote("golem could not load the AppArmor profile in %s (%s). To load it, run: apparmor_parser -r %[1]s", host.Quoted(file), cause)
	}
}
