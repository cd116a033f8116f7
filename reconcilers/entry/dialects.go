package entry

import "slices"

// A dialect says whose text a text is, by its place in dialects. Receipts hold it: the numbers stay.
type dialect int

const (
	plainINI dialect = iota
	systemdINI
	desktopINI
	gitINI
	phpINI
	tomlText // no INI at all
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
)

// A Grammar is how one program reads its files, as its documentation says and as it was seen to do.
type Grammar struct {
	Name   string // as a scroll says it
	Format string
	// Files are the program's, by their names or their places. The first dialect that has a file counts.
	Files []string
	// Doc is where the program documents it.
	Doc string

	comments string // what a line of comment begins with
	behind   string // what begins a comment behind a value
	spaced   bool   // such a comment needs a blank in front
	some     bool   // only some of the programs have such comments
	// quotes are those that a value may stand in. Those of literal have no escapes in them. With
	// whole, quotes count only around the whole value.
	quotes, literal string
	whole           bool
	// outside and inside are what a backslash means outside of quotes and in them.
	outside, inside escapes
	joins           bool // a backslash at a line's end joins the next line on
	deeper          bool // lines that are indented deeper than a key belong to its value, as Python's configparser has it
	squeezes        bool // several blanks are read as one
	anyCase         bool // sections and names match in any case
	noSections      bool
	bare            bool // a name may stand without a value
	// expands are what means something else outside of quotes. Text that holds one of shy is quoted,
	// though it need not be.
	expands, shy string
	// asIs says that a text which is wholly in double quotes is written as it is.
	asIs bool
	// spells are the ways to spell a text, the first that is read back counts: t as it is, e with
	// escapes, a quote in those quotes.
	spells string
	// yes is how true and false are spelled, "true false" if it is "", and then what the program reads alike.
	yes    string
	sign   string // what a new row has between name and value
	indent string // what a new row begins with
}

// escapes are what a backslash means in front of each character: pairs of that and what both
// become. In front of any other it is kept, dropped or a mistake.
type escapes struct {
	pairs string
	other escapeRule
}

type escapeRule int

const (
	noEscapes   escapeRule = iota // a backslash is a backslash
	keepOthers                    // it stays
	dropOthers                    // it goes, and the character counts for nothing but itself
	refuseOther                   // the program refuses it
)

// dialects are all that golem knows, each at the place that its constant says.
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
	},
	desktopINI: {
		Name: "desktop", Format: "ini", Doc: "the Desktop Entry Specification, GLib's GKeyFile",
		Files:    []string{"*.desktop", "*.directory", "*.theme", "/etc/NetworkManager/**", "*.nmconnection", "*.keyfile"},
		comments: "#", outside: escapes{"s n\nt\tr\r\\\\", keepOthers}, spells: "te", sign: "=",
	},
	gitINI: {
		Name: "git", Format: "ini", Doc: "git-config(1)",
		Files:    []string{"gitconfig", ".gitconfig", "*.gitconfig", "**/.git/config", "**/git/config", "**/.git/config.worktree", ".gitmodules"},
		comments: "#;", behind: "#;", quotes: `"`, outside: escapes{"n\nt\tb\b\\\\\"\"", refuseOther}, inside: escapes{"n\nt\tb\b\\\\\"\"", refuseOther},
		joins: true, bare: true, spells: `te"`, yes: "true false yes no on off 1 0", sign: " = ", indent: "\t",
	},
	phpINI: {
		Name: "php", Format: "ini", Doc: "parse_ini_file() and the top of php.ini",
		Files:    []string{"php.ini", "php-*.ini", "php.ini-*", ".user.ini", "/etc/php/**", "/etc/php.d/**", "/usr/local/etc/php/**", "/etc/php-fpm.d/**", "php-fpm.conf"},
		comments: "#;", behind: ";", quotes: `"'`, literal: `'`, whole: true, inside: escapes{"\\\\\"\"''$$", keepOthers}, asIs: true,
		expands: "=&|^~!()\"'", shy: " \t#{}",
		spells: `t"'`, sign: " = ",
	},
	tomlText: {},
	mysqlINI: {
		Name: "mysql", Format: "ini", Doc: "option files of MySQL and MariaDB",
		Files:    []string{"my.cnf", ".my.cnf", "my.ini", "/etc/mysql/**", "/etc/my.cnf.d/**", "mysqld.cnf", "mysql.cnf"},
		comments: "#;", behind: "#", quotes: `"'`, whole: true, outside: escapes{"n\nt\tr\rb\bs \\\\\"\"''", keepOthers}, inside: escapes{"n\nt\tr\rb\bs \\\\\"\"''", keepOthers},
		asIs: true, bare: true, spells: `t"e'`, yes: "true false on off 1 0", sign: " = ",
	},
	sambaINI: {
		Name: "samba", Format: "ini", Doc: "smb.conf(5)",
		Files:    []string{"smb.conf", "/etc/samba/**"},
		comments: "#;", joins: true, squeezes: true, anyCase: true, spells: "t", yes: "yes no true false 1 0", sign: " = ",
	},
	opensslINI: {
		Name: "openssl", Format: "ini", Doc: "config(5ssl)",
		Files:    []string{"openssl*.cnf", "*-openssl.cnf", "/etc/ssl/**", "/etc/pki/**", "/usr/lib/ssl/**", "/etc/openvpn/**/*.cnf", "x509-types/*"},
		comments: "#", behind: "#", quotes: "\"'`", outside: escapes{"n\nt\tr\rb\b", dropOthers}, inside: escapes{"", dropOthers},
		joins: true, expands: "$", asIs: true, spells: `t"e`, sign: " = ",
	},
	sysctlINI: {
		Name: "sysctl", Format: "ini", Doc: "sysctl.d(5)",
		Files:    []string{"/etc/sysctl.conf", "/etc/sysctl.d/*.conf", "/usr/lib/sysctl.d/*.conf", "/run/sysctl.d/*.conf"},
		comments: "#;", noSections: true, spells: "t", yes: "1 0", sign: " = ",
	},
	wireguardINI: {
		Name: "wireguard", Format: "ini", Doc: "wg(8) and wg-quick(8)",
		Files:    []string{"/etc/wireguard/*.conf"},
		comments: "#", behind: "#", anyCase: true, spells: "t", sign: " = ",
	},
	pythonINI: {
		Name: "python", Format: "ini", Doc: "Python's configparser",
		Files:    []string{"setup.cfg", "tox.ini", "pytest.ini", "mypy.ini", ".flake8", ".coveragerc", ".pylintrc", "pip.conf", ".pypirc", "ansible.cfg"},
		comments: "#;", behind: "#;", spaced: true, some: true, deeper: true, spells: "t", yes: configparserTruths, sign: " = ",
	},
	fail2banINI: {
		Name: "fail2ban", Format: "ini", Doc: "jail.conf(5)",
		Files:    []string{"/etc/fail2ban/**"},
		comments: "#;", behind: ";", spaced: true, deeper: true, spells: "t", yes: configparserTruths, sign: " = ",
	},
	supervisorINI: {
		Name: "supervisor", Format: "ini", Doc: "supervisord's configuration file",
		Files:    []string{"/etc/supervisor/**", "supervisord.conf"},
		comments: "#;", behind: "#;", spaced: true, deeper: true, spells: "t", yes: configparserTruths, sign: "=",
	},
	postgresINI: {
		Name: "postgresql", Format: "ini", Doc: "Setting Parameters, in PostgreSQL's manual",
		Files:    []string{"postgresql.conf", "postgresql.auto.conf", "/etc/postgresql/**/conf.d/*.conf"},
		comments: "#", behind: "#", quotes: "'", inside: escapes{"n\nt\tr\rb\bf\f\\\\", dropOthers}, noSections: true,
		yes: "on off true false yes no 1 0", sign: " = ",
	},
	shellEnv: {
		Name: "shell", Format: "env", Doc: "sh(1), and systemd.exec(5) for EnvironmentFile=",
		Files: []string{"/etc/default/**", "/etc/sysconfig/**", "/etc/environment", "/etc/locale.conf", "/etc/vconsole.conf", "os-release", "lsb-release", ".bashrc", ".profile", ".bash_profile", "*.sh", "/etc/profile.d/**"},
	},
	composeEnv: {
		Name: "compose", Format: "env", Doc: "the .env files of docker compose, which dotenv libraries read, too",
		Files: []string{".env", ".env.*", "*.env"},
	},
	sshClient: {Name: "ssh", Format: "keyword", Doc: "ssh_config(5)", Files: []string{"ssh_config", "/etc/ssh/ssh_config.d/*.conf", "**/.ssh/config"}},
	sshServer: {Name: "sshd", Format: "keyword", Doc: "sshd_config(5)", Files: []string{"sshd_config", "/etc/ssh/sshd_config.d/*.conf"}},
	redisConf: {Name: "redis", Format: "keyword", Doc: "the comments in redis.conf", Files: []string{"redis.conf", "redis-*.conf", "valkey.conf", "/etc/redis/**/*.conf"}},
}

// configparserTruths are what getboolean of Python's configparser takes for true and false.
const configparserTruths = "true false yes no on off 1 0"

// Dialects are the dialects that a scroll can name, in the order in which their files are looked for.
func Dialects() []Grammar {
	return slices.DeleteFunc(slices.Clone(dialects[:]), func(g Grammar) bool { return g.Name == "" })
}

// dialectNamed is the dialect of a name.
func dialectNamed(name string) (d dialect, ok bool) {
	for i := range dialects {
		if name != "" && dialects[i].Name == name {
			return dialect(i), true
		}
	}
	return 0, false
}

func (d dialect) grammar() *Grammar { return &dialects[d] }
