package effect

import (
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
)

// This file finds out whether cloud-init writes /etc/hosts anew at each boot.

const (
	cloudSettings = "/etc/cloud/cloud.cfg"
	cloudDisabled = "/etc/cloud/cloud-init.disabled"
	// cloudInstance is a link to the directory with the provider's and the user's settings for this server.
	cloudInstance = "/var/lib/cloud/instance"
)

var (
	cloudDropIn   = pattern.Of(`^/etc/cloud/cloud\.cfg\.d/[^/]+\.cfg$`)
	hostsTemplate = pattern.Of(`^/etc/cloud/templates/hosts\.[^/]+\.tmpl$`)
	hostsSetting  = pattern.Of(`(?m)^manage_etc_hosts:[ \t]*["']?(\w+)`)
	// hostsModule matches the entry that lets cloud-init act on hostsSetting.
	hostsModule = pattern.Of(`(?m)^[ \t]*-[ \t]*update[-_]etc[-_]hosts\b`)
)

// isCloudFile reports whether cloudInitMistake needs the planned version of a file.
func isCloudFile(file string) bool {
	return file == cloudSettings || file == cloudDisabled || cloudDropIn().MatchString(file) || hostsTemplate().MatchString(file)
}

// cloudInitMistake warns that a boot will undo a change of /etc/hosts. A scroll that manages cloud-init's template gets no warning.
func (l *timeline) cloudInitMistake(w *port.World) string {
	root := rootfs.Root(l.host.Root)
	isDisabled := !root.Lacks(cloudDisabled) || l.lastWritten(cloudDisabled) != nil
	if root.Program("cloud-init") == "" || isDisabled || !hostsModule().MatchString(l.textAfter(cloudSettings)) {
		return ""
	}
	for _, template := range root.Glob("/etc/cloud/templates/hosts.*.tmpl") {
		if l.lastWritten(template) != nil || w.HasPathRecord(template) {
			return ""
		}
	}
	value, source := "", ""
	for _, file := range l.cloudSettingsFiles(root) {
		if setting := hostsSetting().FindStringSubmatch(l.textAfter(file)); setting != nil {
			value, source = strings.ToLower(setting[1]), file
		}
	}
	if !slices.Contains([]string{"true", "yes", "on", "1", "template"}, value) {
		return ""
	}
	return "cloud-init writes /etc/hosts anew at each boot, because " + source + " sets manage_etc_hosts. " +
		"Make the same change in its template in /etc/cloud/templates."
}

// cloudSettingsFiles returns the files that cloud-init merges after the run. A later one wins.
func (l *timeline) cloudSettingsFiles(root rootfs.Root) []string {
	dropIns := root.Glob(cloudSettings + ".d/*.cfg")
	for _, file := range l.written {
		if cloudDropIn().MatchString(file.path) {
			dropIns = append(dropIns, file.path)
		}
	}
	slices.Sort(dropIns)
	files := append([]string{cloudSettings}, dropIns...)
	if instance := root.Link(cloudInstance); instance != "" {
		files = append(files, path.Join(instance, "vendor-cloud-config.txt"), path.Join(instance, "cloud-config.txt"))
	}
	return files
}
