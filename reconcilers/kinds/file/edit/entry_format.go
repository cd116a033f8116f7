package edit

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// formatsByName maps file name patterns to formats. The first match wins. A pattern without a slash is matched against
// the base name.
var formatsByName = []struct {
	format   string
	patterns []string
}{
	{"keyword", []string{
		"/etc/ssh/sshd_config", "/etc/ssh/ssh_config", "/etc/ssh/sshd_config.d/*.conf", "/etc/ssh/ssh_config.d/*.conf",
		"sshd_config", "ssh_config", "**/.ssh/config",
	}},
	{"toml", []string{
		"*.toml", "/etc/containers/**/*.conf", "/usr/share/containers/**/*.conf", "/etc/crio/**/*.conf",
		"Pipfile", "Cargo.lock", "poetry.lock", "uv.lock",
	}},
	{"json", []string{
		"*.json", "*.jsonc", "*.webmanifest", "*.code-workspace", "composer.lock", "Pipfile.lock", "flake.lock",
		".babelrc", ".eslintrc", ".jshintrc",
	}},
	{"yaml", []string{"*.yaml", "*.yml", "/etc/cloud/**/*.cfg", ".clang-format", ".clang-tidy", ".yamllint"}},
	{"env", []string{
		"*.env", ".env", ".env.*", "/etc/environment", "/etc/default/*", "/etc/sysconfig/*", "/etc/locale.conf",
		"/etc/vconsole.conf", "os-release", "lsb-release",
	}},
	{"ini", []string{
		"*.ini", "*.service", "*.socket", "*.timer", "*.mount", "*.automount", "*.swap", "*.path", "*.target", "*.slice",
		"*.scope", "*.device", "*.network", "*.netdev", "*.link", "*.nspawn", "*.container", "*.volume", "*.kube", "*.pod",
		"*.desktop", "*.directory", "/etc/systemd/**/*.conf", "**/systemd/**/*.d/*.conf", "*.cnf", "*.cfg", "*.gitconfig", "gitconfig",
		".gitconfig", "**/.git/config", "**/git/config", ".gitmodules", ".editorconfig", "pip.conf", "*.repo",
		"/etc/NetworkManager/**/*.conf", "*.nmconnection", "smb.conf", ".hgrc", ".npmrc", "setup.cfg", "tox.ini",
		"/etc/sysctl.conf", "/etc/sysctl.d/*.conf", "/etc/wireguard/*.conf", "/etc/php/**/*.conf", "php.ini-*",
		"/etc/fail2ban/**/*.conf", "/etc/fail2ban/**/*.local", "/etc/supervisor/**/*.conf", "supervisord.conf", ".flake8", ".coveragerc", ".pylintrc", ".pypirc",
		"postgresql.conf", "postgresql.auto.conf", "/etc/postgresql/**/conf.d/*.conf", "/etc/postfix/main.cf", "/etc/postfix-*/main.cf",
	}},
}

// FormatOf returns an entry's declared format, or else the format that its file name implies, or "".
func FormatOf(a scrolls.Attrs) string {
	if format := port.Str(a, "format"); format != "" {
		return format
	}
	if strings.HasSuffix(pathOf(a), ".cfg") && formats.IsNamed(pathOf(a), formats.ShellFragments) && !hasSection(a["key"]) {
		return "env" // a key with a section is INI, as in golem 1
	}
	return onceFor(&formatsOfFiles, pathOf(a), func(file string) string {
		for _, known := range formatsByName {
			if formats.IsNamed(file, known.patterns...) {
				return known.format
			}
		}
		return ""
	})
}

// hasSection reports whether an entry's key has more than one step.
func hasSection(key any) bool {
	steps, _ := key.([]any)
	text, _ := key.(string)
	return len(steps) > 1 || strings.Contains(text, ".")
}

// These maps cache the formats and dialects that file names imply, because a plan looks them up several times for each
// entry.
var formatsOfFiles, dialectsOfFiles sync.Map

// onceFor returns work(text), and caches the result in the given map.
func onceFor(known *sync.Map, text string, work func(text string) string) string {
	if result, ok := known.Load(text); ok {
		return result.(string)
	}
	result := work(text)
	known.Store(text, result)
	return result
}

// dialectOf returns an entry's declared dialect, or else the dialect that its path implies. It returns "" if the
// dialect must be detected from the content.
func dialectOf(args entryArguments, format string) string {
	if args.dialect != "" {
		return args.dialect
	}
	return onceFor(&dialectsOfFiles, format+" "+strconv.FormatBool(args.isLegacy)+" "+args.path, func(string) string {
		for _, d := range formats.Dialects() {
			if d.Format == format && !args.isLegacy && formats.IsNamed(args.path, d.NewFiles...) {
				return d.Name
			}
		}
		for _, d := range formats.Dialects() {
			if d.Format == format && formats.IsNamed(args.path, d.Files...) {
				return d.Name
			}
		}
		return ""
	})
}

// dialectNames lists the dialects of a format for a message.
func dialectNames(format string) string {
	var names []string
	for _, d := range formats.Dialects() {
		if d.Format == format {
			names = append(names, strconv.Quote(d.Name))
		}
	}
	return orList(names)
}

// editorOf returns the editor for an entry's file, or false if the format is unknown.
func editorOf(a scrolls.Attrs) (formats.Editor, bool) { return formats.EditorOf(FormatOf(a)) }

// FormatNames lists the formats for a message.
func FormatNames() string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(formats.Formats)), func(name string) bool { return name == "jsonc" })
	for i, name := range names {
		names[i] = strconv.Quote(name)
	}
	return orList(names)
}

func orList(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
}
