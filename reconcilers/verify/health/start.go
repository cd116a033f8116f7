package health

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/unitfiles"
)

// startProbes returns a start:NAME probe for each service that is active, or that a boot, timer or socket would start.
func (v *view) startProbes(h *host.Host, s Scope) (all []probe) {
	services := map[string]*unitfiles.Unit{}
	for _, id := range slices.Concat(slices.Collect(maps.Keys(v.boot)), v.activeIDs()) {
		u := v.files.Unit(id)
		if ext := path.Ext(id); ext == ".timer" || ext == ".socket" || ext == ".path" {
			u = v.files.Triggered(u)
		}
		if path.Ext(u.ID) == ".service" && u.File != "" && isPermanent(u.ID) {
			services[u.ID] = u
		}
	}
	l := newLookup(h)
	for id, u := range services {
		if s.ignores("start:" + id) {
			continue
		}
		required := u.Words("Requires", "BindsTo")
		lost := slices.IndexFunc(required, func(name string) bool { return path.Ext(name) == ".service" && v.files.Unit(name).File == "" })
		all = append(all, probe{check: "start:" + id, unit: id, run: func(ctx context.Context) (string, error) {
			if lost >= 0 && !u.HasCondition() {
				return "it requires " + required[lost] + ", which is masked or does not exist", nil
			}
			return l.startFault(ctx, u)
		}})
	}
	return all
}

// isLiteral reports whether a value has no specifier, variable, pattern or escape.
func isLiteral(value string) bool { return !strings.ContainsAny(value, `%$*?\`) }

// startFault describes the first missing program, path or account that a service needs to start, or returns "".
func (l *lookup) startFault(ctx context.Context, u *unitfiles.Unit) (string, error) {
	conditions := u.Values("ConditionPathExists", "ConditionFileIsExecutable", "ConditionFileNotEmpty", "ConditionPathIsDirectory")
	isSkipped := slices.ContainsFunc(conditions, func(p string) bool { return path.IsAbs(p) && l.root.Lacks(p) })
	hasOwnTree := u.Values("RootDirectory", "RootImage", "BindPaths", "BindReadOnlyPaths", "ExecSearchPath") != nil
	if isSkipped || hasOwnTree {
		return "", nil
	}
	for _, command := range u.Values("ExecStartPre", "ExecStart") {
		bare := strings.TrimLeft(command, unitfiles.ExecPrefixes)
		mayFail := strings.Contains(strings.TrimSuffix(command, bare), "-")
		if words := unitfiles.Split(bare); len(words) > 0 && !mayFail && isLiteral(words[0]) {
			if fault := l.programFault(words[0]); fault != "" {
				return "its program " + fault, nil
			}
		}
	}
	needed := map[string][]string{"EnvironmentFile": u.Values("EnvironmentFile"), "WorkingDirectory": {u.Value("WorkingDirectory")}}
	for _, key := range slices.Sorted(maps.Keys(needed)) {
		for _, p := range needed[key] {
			isRequired := path.IsAbs(p) && isLiteral(p) // an optional path begins with "-"
			if isRequired && l.root.Lacks(p) && !isCreatedAtStart(u, path.Clean(p)) {
				return fmt.Sprintf("its %s %s does not exist", key, host.Quoted(p)), nil
			}
		}
	}
	users, groups := []string{u.Value("User")}, []string{u.Value("Group")}
	if u.IsOn("DynamicUser") {
		users, groups = nil, nil
	}
	missing, err := l.missingAccount(ctx, users, append(groups, u.Words("SupplementaryGroups")...))
	if missing != "" {
		return "its " + missing + " does not exist", nil
	}
	return "", err
}

// createdDirs maps the unit settings that make systemd create a directory outside /run to that directory's parent
// (systemd.exec(5)).
var createdDirs = map[string]string{"StateDirectory": "/var/lib", "CacheDirectory": "/var/cache", "LogsDirectory": "/var/log"}

// isCreatedAtStart reports whether a path is in /run, or overlaps a directory that systemd creates for the service.
func isCreatedAtStart(u *unitfiles.Unit, p string) bool {
	for key, parent := range createdDirs {
		for _, word := range u.Words(key) {
			for name := range strings.SplitSeq(word, ":") { // a directory, and a link to it
				dir := path.Join(parent, name)
				if p == dir || host.Beneath(p, dir) || host.Beneath(dir, p) {
					return true
				}
			}
		}
	}
	isConfigDir := slices.Contains(u.Words("ConfigurationDirectory"), strings.TrimPrefix(p, "/etc/"))
	return isConfigDir || host.Beneath(p, "/run") || host.Beneath(p, "/var/run")
}

// A lookup finds programs and accounts, and caches the results for one round of probes.
type lookup struct {
	host     *host.Host
	root     rootfs.Root
	programs sync.Map
	files    host.Cache
}

func newLookup(h *host.Host) *lookup { return &lookup{host: h, root: rootfs.Root(h.Root)} }

// programFault returns why a program cannot be executed, or "". The message begins with the program's name.
func (l *lookup) programFault(name string) string {
	find, _ := l.programs.LoadOrStore(name, sync.OnceValue(func() string {
		file := name
		if !path.IsAbs(name) {
			file = l.root.Program(name)
		}
		if file == "" || l.root.Lacks(file) {
			return host.Quoted(name) + " does not exist"
		}
		if info, err := os.Stat(l.root.Path(file)); err == nil && (info.IsDir() || info.Mode()&0o111 == 0) {
			return host.Quoted(name) + " is not executable"
		}
		first, _, _ := strings.Cut(l.root.Head(file, 256), "\n")
		line, isScript := strings.CutPrefix(first, "#!")
		if words := unitfiles.Split(line); isScript && len(words) > 0 && l.root.Lacks(words[0]) {
			return fmt.Sprintf("%s needs %s, which does not exist", host.Quoted(name), host.Quoted(words[0]))
		}
		return ""
	}))
	return find.(func() string)()
}

// missingAccount returns the first user or group that does not exist, like "group adm". It skips numeric IDs.
func (l *lookup) missingAccount(ctx context.Context, users, groups []string) (string, error) {
	const notFound = 2 // getent's exit code
	for i, name := range slices.Concat(users, groups) {
		sort, database := "user", "passwd"
		if i >= len(users) {
			sort, database = "group", "group"
		}
		if strings.Trim(name, "#0123456789") == "" || !isLiteral(name) {
			continue
		}
		local := host.Remember(&l.files, database, func() string { return "\n" + l.root.Read("/etc/"+database) })
		if strings.Contains(local, "\n"+name+":") {
			continue
		}
		if l.root.Program("getent") == "" {
			return sort + " " + name, nil
		}
		_, err := l.host.Query(ctx, 10*time.Second, "getent", "--", database, name)
		if failed, is := errors.AsType[*host.CommandError](err); is && failed.Code == notFound {
			return sort + " " + name, nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", nil
}
