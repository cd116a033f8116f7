package formats

import (
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// A dialect identifies one program's variant of a format, as an index into dialects. The numbers are stored in
// journals, and must not change.
type dialect int

const (
	plainINI dialect = iota
	systemdINI
	desktopINI
	gitINI
	phpINI
	tomlText // TOML, which shares the line-based editor with the INI dialects
	mysqlINI
	sambaINI
	opensslINI
	sysctlINI
	wireguardINI
	shellEnv
	composeEnv
	sshClient
	sshServer
	pythonINI
	fail2banINI
	supervisorINI
	redisConf
	postgresINI
	postfixINI
	goINI
	pamEnv
)

// A Grammar describes how one program parses its configuration files, according to its documentation and observed behaviour.
type Grammar struct {
	Name   string // the value of the dialect argument in a scroll
	Format string
	// Files are the path patterns of the program's files. The first dialect that matches a path wins.
	Files []string
	// NewFiles are tried before all Files. They do not count for an entry that golem 1 has applied.
	NewFiles []string
	// Doc names the program's documentation of the syntax.
	Doc string

	comments string // the characters that start a comment line
	behind   string // the characters that start a trailing comment
	spaced   bool   // a trailing comment must follow white space
	some     bool   // the programs that read such files disagree on whether trailing comments exist
	// quotes lists the quote characters. literal lists those within which a backslash is no escape.
	// If the field "whole" is true, quotes only count when they enclose the entire value.
	quotes, literal string
	whole           bool
	// outside and inside are the escape rules outside and inside quotes.
	outside, inside escapes
	joins           bool // a trailing backslash continues the line
	deeper          bool // lines that are indented deeper than a key belong to its value, as Python's configparser has it
	squeezes        bool // several blanks are read as one
	anyCase         bool // sections and keys are case-insensitive
	noSections      bool
	bare            bool // a key may have no value
	// expands lists the characters that the program interprets outside quotes, like "$".
	// shy lists the characters for which golem quotes a value merely as a precaution.
	expands, shy string
	// asIs is true if a declared text that is already in double quotes is written unchanged.
	asIs bool
	// spells lists the ways to write a value, one character each: 't' for plain text, 'e' for backslash escapes, or a
	// quote character. golem uses the first way that decodes to the same value.
	spells string
	// yes lists the accepted pairs of words for true and false. golem writes the first pair, unless the file has another.
	// It is empty if the programs of this dialect differ.
	yes    string
	sign   string // the default separator between key and value
	indent string // the default indentation of a new line

	// lists has the separators of words. The first rule that matches a key counts.
	lists []listRule
	// The next three are patterns of keys, in lower case. The lines of a key in adds form one list. Each line of a key in
	// repeats is a setting of its own. A key in restricts allows everything if it has no words.
	adds, repeats, restricts string
	// More patterns of keys. A key in single takes one value in each line, and one in oneWord takes one word, which may need
	// quotes. The words of a key in quoted may stand in double quotes, and those of a key in optional may begin with "-".
	single, oneWord, quoted, optional string
	// The list of a key in signed may begin with one of the characters in signs.
	signed, signs string
	// presets are the defaults that are not empty. hasExamples is true if a commented line says nothing about a default.
	presets     []preset
	hasExamples bool
	// inherits is true if a section without a key gets that of the section named parent.
	inherits bool
	parent   string
	// overrides is true if only one line counts of any other key.
	overrides bool
	// headings are the path patterns of the files whose sections mean nothing to the program.
	headings []string
}

// escapes describes backslash sequences. The field "pairs" has two bytes per sequence: the character after the backslash,
// and its meaning, as in "n\nt\t". The field "other" is the rule for all unlisted characters.
type escapes struct {
	pairs string
	other escapeRule
}

type escapeRule int

const (
	noEscapes   escapeRule = iota // a backslash has no special meaning
	keepOthers                    // the backslash is kept
	dropOthers                    // the backslash is dropped, and the character is literal
	refuseOther                   // the program rejects the sequence
)

// dialects holds the grammars, indexed by dialect.
var dialects = [...]Grammar{
	plainINI: {
		Name: "plain", Format: "ini", Doc: "what most readers of INI agree on",
		comments: "#;", behind: "#;", spaced: true, quotes: `"`, whole: true, inside: escapes{other: refuseOther}, asIs: true, bare: true,
		spells: "t", sign: " = ",
	},
	systemdINI: {
		Name: "systemd", Format: "ini", Doc: "systemd.syntax(7)",
		Files: []string{
			"*.service", "*.socket", "*.timer", "*.mount", "*.automount", "*.swap", "*.path", "*.target", "*.slice", "*.scope", "*.device",
			"*.network", "*.netdev", "*.link", "*.nspawn", "*.container", "*.volume", "*.kube", "*.pod", "*.dnssd", "*.image", "*.build",
			"/etc/systemd/**", "**/systemd/**/*.d/*.conf", "/usr/lib/systemd/**", "/run/systemd/**",
		},
		comments: "#;", joins: true, spells: "t", yes: "true false yes no on off 1 0 t f y n", sign: "=",
		lists: []listRule{{"execsearchpath", ":"}, {"allowedips", ", "}, {"*", " "}}, adds: systemdAdding,
		restricts: "capabilityboundingset systemcallfilter restrictaddressfamilies deviceallow",
		single:    systemdSingle, quoted: "environment *paths", optional: "environmentfile *paths", signed: systemdFilters, signs: "~",
		presets: []preset{{"fallbackntp", ""}},
	},
	desktopINI: {
		Name: "desktop", Format: "ini", Doc: "the Desktop Entry Specification, GLib's GKeyFile",
		Files:    []string{"*.desktop", "*.directory", "*.theme", "/etc/NetworkManager/**", "*.nmconnection", "*.keyfile"},
		comments: "#", outside: escapes{"s n\nt\tr\r\\\\", keepOthers}, spells: "te", yes: "true false yes no on off 1 0", sign: "=",
		lists: []listRule{{"exec", " "}, {"plugins directories inherits", ","}, {"unmanaged-devices", ";,"}, {"*", ";"}}, overrides: true,
	},
	gitINI: {
		Name: "git", Format: "ini", Doc: "git-config(1)",
		Files:    []string{"gitconfig", ".gitconfig", "*.gitconfig", "**/.git/config", "**/git/config", "**/.git/config.worktree", ".gitmodules"},
		comments: "#;", behind: "#;", quotes: `"`, outside: escapes{"n\nt\tb\b\\\\\"\"", refuseOther}, inside: escapes{"n\nt\tb\b\\\\\"\"", refuseOther},
		joins: true, bare: true, spells: `te"`, yes: "true false yes no on off 1 0", sign: " = ", indent: "\t",
	},
	phpINI: {
		Name: "php", Format: "ini", Doc: "parse_ini_file() and the top of php.ini",
		Files: []string{
			"php.ini", "php-*.ini", "php.ini-*", ".user.ini", "/etc/php/**", "/etc/php.d/**", "/usr/local/etc/php/**",
			"/etc/php-fpm.d/**", "php-fpm.conf",
		},
		comments: "#;", behind: ";", quotes: `"'`, literal: `'`, whole: true, inside: escapes{"\\\\\"\"''$$", keepOthers}, asIs: true,
		expands: "=&|^~!()\"'", shy: " \t#{}",
		spells: `t"'`, yes: "true false on off yes no 1 0", sign: " = ",
		lists: []listRule{
			{"*_path *_path] *basedir *basedir]", ":"}, {"*disable_* *allowed_clients", ","}, {"*limit_extensions", " "},
		},
		adds: phpSingle, single: phpSingle, restricts: "*basedir *basedir] *allowed_clients *limit_extensions",
		presets: []preset{{"include_path", ".:/usr/share/php"}, {"*limit_extensions", ".php .phar"}}, hasExamples: true,
		headings: []string{"php.ini", "php-*.ini", "php.ini-*", ".user.ini", "/etc/php/**/*.ini", "/etc/php.d/*.ini", "/usr/local/etc/php/**/*.ini"},
	},
	tomlText: {},
	mysqlINI: {
		Name: "mysql", Format: "ini", Doc: "option files of MySQL and MariaDB",
		Files:    []string{"my.cnf", ".my.cnf", "my.ini", "/etc/mysql/**", "/etc/my.cnf.d/**", "mysqld.cnf", "mysql.cnf"},
		comments: "#;", behind: "#", quotes: `"'`, whole: true,
		outside: escapes{"n\nt\tr\rb\bs \\\\\"\"''", keepOthers}, inside: escapes{"n\nt\tr\rb\bs \\\\\"\"''", keepOthers},
		asIs: true, bare: true, spells: `t"e'`, yes: "true false on off 1 0", sign: " = ",
		lists: []listRule{{"plugin?load*", ";"}, {"tmpdir ssl?cipher", ":"}, {"*", ","}},
		adds:  mysqlSingle + " plugin?load?add", single: mysqlSingle, restricts: "bind?address",
		presets: []preset{{"sql?mode tls?version", ""}, {"log?output", "FILE"}, {"tmpdir", "/tmp"}}, hasExamples: true,
	},
	sambaINI: {
		Name: "samba", Format: "ini", Doc: "smb.conf(5)",
		Files:    []string{"smb.conf", "/etc/samba/**"},
		comments: "#;", joins: true, squeezes: true, anyCase: true, spells: "t", yes: "yes no true false on off 1 0", sign: " = ",
		lists: []listRule{{"veto*files hide*files", "/"}, {"*", " ,"}}, repeats: "include", overrides: true,
		restricts: "valid*users hosts*allow allow*hosts", quoted: "*users *list",
		presets: sambaPresets, hasExamples: true, inherits: true, parent: "global",
	},
	opensslINI: {
		Name: "openssl", Format: "ini", Doc: "config(5ssl)",
		Files:    []string{"openssl*.cnf", "*-openssl.cnf", "/etc/ssl/**", "/etc/pki/**", "/usr/lib/ssl/**", "/etc/openvpn/**/*.cnf", "x509-types/*"},
		comments: "#", behind: "#", quotes: "\"'`", outside: escapes{"n\nt\tr\rb\b", dropOthers}, inside: escapes{"", dropOthers},
		joins: true, expands: "$", asIs: true, spells: `t"e`, yes: "yes no", sign: " = ",
		lists: []listRule{{"cipherstring ciphersuites groups curves *signaturealgorithms", ":"}, {"*", ","}},
	},
	sysctlINI: {
		Name: "sysctl", Format: "ini", Doc: "sysctl.d(5)",
		Files:    []string{"/etc/sysctl.conf", "/etc/sysctl.d/*.conf", "/usr/lib/sysctl.d/*.conf", "/run/sysctl.d/*.conf"},
		comments: "#;", noSections: true, spells: "t", yes: "1 0", sign: " = ",
		NewFiles: []string{"/etc/ufw/sysctl.conf", "/lib/sysctl.d/*.conf"},
		lists:    []listRule{{"*reserved_ports", ","}, {"*", " "}}, overrides: true,
	},
	wireguardINI: {
		Name: "wireguard", Format: "ini", Doc: "wg(8) and wg-quick(8)",
		Files:    []string{"/etc/wireguard/*.conf"},
		comments: "#", behind: "#", anyCase: true, spells: "t", yes: "true false", sign: " = ",
		lists: []listRule{{"allowedips address dns", ","}}, adds: "allowedips address dns", repeats: "preup postup predown postdown", overrides: true,
	},
	pythonINI: {
		Name: "python", Format: "ini", Doc: "Python's configparser",
		Files:    []string{"setup.cfg", "tox.ini", "pytest.ini", "mypy.ini", ".flake8", ".coveragerc", ".pylintrc", "pip.conf", ".pypirc", "ansible.cfg"},
		comments: "#;", behind: "#;", spaced: true, some: true, deeper: true, spells: "t", yes: configparserTruths, sign: " = ",
		inherits: true, parent: "DEFAULT",
	},
	fail2banINI: {
		Name: "fail2ban", Format: "ini", Doc: "jail.conf(5)",
		Files:    []string{"/etc/fail2ban/**"},
		comments: "#;", behind: ";", spaced: true, deeper: true, spells: "t", yes: configparserTruths, sign: " = ",
		lists:   []listRule{{"ignoreip", " ,"}, {"port", ","}, {"logpath failregex ignoreregex", "\n"}},
		presets: []preset{{"port logpath failregex action", ""}}, hasExamples: true, inherits: true, parent: "DEFAULT",
	},
	supervisorINI: {
		Name: "supervisor", Format: "ini", Doc: "supervisord's configuration file",
		Files:    []string{"/etc/supervisor/**", "supervisord.conf"},
		comments: "#;", behind: "#;", spaced: true, deeper: true, spells: "t", yes: configparserTruths, sign: "=",
		lists: []listRule{{"environment programs exitcodes events", ","}, {"command files", " "}},
	},
	postgresINI: {
		Name: "postgresql", Format: "ini", Doc: "Setting Parameters, in PostgreSQL's manual",
		Files:    []string{"postgresql.conf", "postgresql.auto.conf", "/etc/postgresql/**/conf.d/*.conf"},
		comments: "#", behind: "#", quotes: "'", inside: escapes{"n\nt\tr\rb\bf\f\\\\", dropOthers}, noSections: true,
		yes: "on off true false yes no 1 0", sign: " = ",
		NewFiles: []string{"/etc/postgresql-common/createcluster.conf"},
		lists:    []listRule{{"dynamic_library_path ssl_ciphers", ":"}, {"*_command *_conninfo *_options", " "}, {"*", ","}}, repeats: "include*", overrides: true,
		quoted: postgresNames + " *_libraries unix_socket_directories", presets: postgresPresets,
	},
	postfixINI: {
		Name: "postfix", Format: "ini", Doc: "postconf(5)",
		Files:    []string{"/etc/postfix/main.cf", "/etc/postfix-*/main.cf"},
		comments: "#", noSections: true, spells: "t", yes: "yes no", sign: " = ",
		lists: []listRule{{"*", ", "}}, overrides: true, presets: postfixPresets, hasExamples: true,
	},
	goINI: {
		Name: "go-ini", Format: "ini", Doc: "the library go-ini, and Configure Grafana in Grafana's manual",
		NewFiles: []string{"grafana.ini", "/etc/grafana/*.ini", "/etc/gitea/app.ini", "/etc/forgejo/app.ini"},
		comments: "#;", behind: "#;", yes: "true false yes no on off 1 0", sign: " = ",
		lists: []listRule{{"*", ", "}}, overrides: true, restricts: "allowed_domains allowed_groups allowed_organizations team_ids",
	},
	pamEnv: {Name: "pam_env", Format: "env", Doc: "pam_env(8)", NewFiles: []string{"/etc/environment"}, lists: variableLists, presets: variablePresets},
	shellEnv: {
		Name: "shell", Format: "env", Doc: "sh(1), and systemd.exec(5) for EnvironmentFile=",
		Files: []string{
			"/etc/default/**", "/etc/sysconfig/**", "/etc/environment", "/etc/locale.conf", "/etc/vconsole.conf",
			"os-release", "lsb-release", ".bashrc", ".profile", ".bash_profile", "*.sh", "/etc/profile.d/**",
		},
		lists: variableLists, presets: variablePresets,
	},
	composeEnv: {
		Name: "compose", Format: "env", Doc: "the .env files of docker compose, which dotenv libraries read, too",
		Files: []string{".env", ".env.*", "*.env"}, lists: variableLists, presets: variablePresets,
	},
	sshClient: {
		Name: "ssh", Format: "keyword", Doc: "ssh_config(5)", Files: []string{"ssh_config", "/etc/ssh/ssh_config.d/*.conf", "**/.ssh/config"},
		yes: "yes no", lists: sshLists, adds: "identityfile certificatefile sendenv *forward include", overrides: true,
		single: "identityfile certificatefile dynamicforward", oneWord: sshPaths, quoted: "*knownhostsfile",
		signed: sshAlgorithms, signs: "+^-", presets: sshPresets,
	},
	sshServer: {
		Name: "sshd", Format: "keyword", Doc: "sshd_config(5)", Files: []string{"sshd_config", "/etc/ssh/sshd_config.d/*.conf"},
		yes: "yes no", lists: sshLists, repeats: "subsystem", restricts: "allowusers allowgroups authenticationmethods permitopen permitlisten listenaddress", overrides: true,
		adds:   "acceptenv port listenaddress hostkey hostcertificate allowusers denyusers allowgroups denygroups include",
		single: "port listenaddress hostkey hostcertificate", oneWord: sshdPaths, quoted: "*users *groups authorizedkeysfile",
		signed: sshAlgorithms, signs: "+^-", presets: sshdPresets, inherits: true,
	},
	redisConf: {
		Name: "redis", Format: "keyword", Doc: "the comments in redis.conf",
		Files: []string{"redis.conf", "redis-*.conf", "valkey.conf", "/etc/redis/**/*.conf"},
		yes:   "yes no", lists: []listRule{{"*", " "}}, adds: "save", restricts: "bind",
		oneWord: redisTexts, optional: "bind", presets: []preset{{"save", "3600 1 300 100 60 10000"}}, hasExamples: true,
	},
}

// configparserTruths are the words for true and false that Python's configparser accepts.
const configparserTruths = "true false yes no on off 1 0"

// Dialects returns the dialects that a scroll can name, in the order in which their file patterns are tried.
func Dialects() []Grammar {
	return slices.DeleteFunc(slices.Clone(dialects[:]), func(g Grammar) bool { return g.Name == "" })
}

// dialectNamed returns the dialect with the given name.
func dialectNamed(name string) (d dialect, ok bool) {
	for i := range dialects {
		if name != "" && dialects[i].Name == name {
			return dialect(i), true
		}
	}
	return 0, false
}

func (d dialect) grammar() *Grammar { return &dialects[d] }

// grammarNamed returns the grammar of the named dialect, or an empty one.
func grammarNamed(name string) *Grammar {
	if d, ok := dialectNamed(name); ok {
		return d.grammar()
	}
	return &unknownGrammar
}

var unknownGrammar Grammar

// ShellFragments is the pattern of the files that end in .cfg, although a shell reads them.
const ShellFragments = "/etc/default/**/*.cfg"

// IsNamed reports whether a path matches one of the patterns. A pattern without a slash is matched against the base name.
func IsNamed(file string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if !strings.Contains(pattern, "/") {
			return doublestar.MatchUnvalidated(pattern, path.Base(file))
		}
		return doublestar.MatchUnvalidated(pattern, file)
	})
}
