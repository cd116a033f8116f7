package formats

import (
	"slices"
	"strings"
)

// The longer columns of the dialects' table. Each has patterns of keys, in lower case.
const (
	systemdCommands = "execstart* execstop* execreload execcondition"
	systemdSingle   = `environmentfile listen* oncalendar on*sec path* condition* assert* deviceallow *credential* address gateway vlan
		publishport volume`
	systemdFilters = "capabilityboundingset ambientcapabilities systemcallfilter restrictaddressfamilies restrictnamespaces"
	mysqlSingle    = "binlog?do?db binlog?ignore?db *replicate?do?* *replicate?ignore?db *replicate?ignore?table *replicate?wild?* *replicate?rewrite?db ignore?db?dir"
	phpSingle      = "extension zend_extension"
	sshAlgorithms  = "ciphers macs *algorithms *keytypes"
	sshPaths       = "identityfile certificatefile identityagent controlpath xauthlocation revokedhostkeys user"
	sshdPaths      = `banner chrootdirectory hostkey hostcertificate hostkeyagent pidfile xauthlocation authorizedprincipalsfile revokedkeys
		trustedusercakeys modulifile`
	redisTexts = `requirepass masterauth masteruser primaryauth primaryuser dir *file *filename appenddirname unixsocket include
		tls-*-pass tls-*-dir syslog-ident proc-title-template`
	// postgresNames are the lists of SQL names, which lose their upper case without quotes.
	postgresNames = "search_path temp_tablespaces"
)

// sshWeakAlgorithms are the patterns of algorithms that no default of OpenSSH 8 or later has.
const sshWeakAlgorithms = "*cbc* *md5* *-96 *-96-* arcfour* diffie-hellman-*-sha1 ssh-dss*"

// A preset is the value that some keys have if no line sets them. It is "" if that depends on the host or the release.
type preset struct{ keys, value string }

var (
	sshPresets = []preset{
		{sshAlgorithms, ""},
		{"userknownhostsfile", "~/.ssh/known_hosts ~/.ssh/known_hosts2"},
		{"globalknownhostsfile", "/etc/ssh/ssh_known_hosts /etc/ssh/ssh_known_hosts2"},
		{"preferredauthentications", "gssapi-with-mic,hostbased,publickey,keyboard-interactive,password"},
	}
	sshdPresets = []preset{
		{sshAlgorithms, ""},
		{"authorizedkeysfile", ".ssh/authorized_keys .ssh/authorized_keys2"},
		{"port", "22"},
		{"listenaddress", "0.0.0.0 ::"},
		{"hostkey", "/etc/ssh/ssh_host_rsa_key /etc/ssh/ssh_host_ecdsa_key /etc/ssh/ssh_host_ed25519_key"},
	}
	postfixPresets = []preset{
		{"mydestination", "$myhostname, localhost.$mydomain, localhost"},
		{"smtpd_relay_restrictions", "permit_mynetworks, permit_sasl_authenticated, defer_unauth_destination"},
		{"local_recipient_maps", "proxy:unix:passwd.byname $alias_maps"},
		{"alias_maps", "hash:/etc/aliases, nis:mail.aliases"},
		{"alias_database", "hash:/etc/aliases"},
		{"notify_classes", "resource, software"},
		{"postscreen_access_list", "permit_mynetworks"},
		{"virtual_alias_domains", "$virtual_alias_maps"},
		{"virtual_mailbox_domains", "$virtual_mailbox_maps"},
		{`mynetworks inet_interfaces *_protocols proxy_*_maps parent_domain_matches_subdomains *_security_options *port_environment
			masquerade_classes *canonical_classes local_header_rewrite_clients authorized_*_users smtpd_forbidden_commands *_host_lookup
			smtpd_client_event_limit_exceptions propagate_unmatched_extensions allow_mail_to_* message_drop_headers`, ""},
	}
	postgresPresets = []preset{
		{"listen_addresses", "localhost"},
		{"search_path", `"$user", public`},
		{"log_destination", "stderr"},
		{"dynamic_library_path", "$libdir"},
		{"unix_socket_directories", "/var/run/postgresql"},
		{"ssl_ciphers datestyle", ""},
	}
	sambaPresets = []preset{
		{"smb*ports", "445 139"}, {"name*resolve*order", "lmhosts wins host bcast"}, {"server*services dcerpc*endpoint*servers", ""},
	}
	variablePresets = []preset{
		{"path", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"},
		{"xdg_data_dirs", "/usr/local/share:/usr/share"},
		{"xdg_config_dirs", "/etc/xdg"},
	}
)

// presetOf returns the program's own value of a key. It returns false if that is empty, or if golem knows of none.
func (g *Grammar) presetOf(key string) (string, bool) {
	i := slices.IndexFunc(g.presets, func(p preset) bool { return isAmong(key, p.keys) })
	if i < 0 {
		return "", false
	}
	return g.presets[i].value, true
}

// signsOf returns the characters that may stand before a key's whole list, and say how it combines with the default.
func (g *Grammar) signsOf(key string) string {
	if isAmong(key, g.signed) {
		return g.signs
	}
	return ""
}

// lastName returns the name with which w's key ends, or "".
func (w Wish) lastName() string {
	if len(w.Steps) == 0 {
		return ""
	}
	return w.Steps[len(w.Steps)-1].text()
}

// QuotesWords reports whether a word at w's key may have blanks, since the program takes it in quotes.
func (w Wish) QuotesWords() bool { return isAmong(w.lastName(), grammarNamed(w.Dialect).quoted) }

// inList returns a word as it is written in the list of an INI key.
func (g *Grammar) inList(key, word string) string {
	isSQLName := g == postgresINI.grammar() && isAmong(key, postgresNames)
	needsQuotes := strings.ContainsAny(word, " "+g.marksOf(key)) || (isSQLName && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz0123456789_") != "")
	if needsQuotes && isAmong(key, g.quoted) && !strings.Contains(word, `"`) {
		return `"` + word + `"`
	}
	return word
}

// withoutSign moves the sign of a list, as in "+aes128-cbc", from w's word to w.sign.
func (w Wish) withoutSign() Wish {
	if len(w.Word) > 1 && w.Word[0] != '-' && has(grammarNamed(w.Dialect).signsOf(w.lastName()), w.Word[0]) {
		w.sign, w.Word = w.Word[:1], w.Word[1:]
		w.Prefix = strings.TrimPrefix(w.Prefix, w.sign)
	}
	return w
}

// asOneWord returns w's value as a list of one word, if the keyword takes one word and the text would be read otherwise.
func (w Wish) asOneWord() any {
	text, isText := w.Value.(string)
	if !isText || !isAmong(w.lastName(), grammarNamed(w.Dialect).oneWord) {
		return w.Value
	}
	words, _, _ := splitWords([]byte(text))
	hasInnerQuotes := strings.ContainsAny(text, `"'`) && !has(`"'`, text[0])
	if len(words) > 1 || hasInnerQuotes {
		return []any{text}
	}
	return text
}

// extendsVariable reports whether a shell reads w's file when the variable has a value already, which a new line must keep.
func (w Wish) extendsVariable() bool {
	isKernelLine := IsNamed(w.File, ShellFragments) && isAmong(w.lastName(), "grub_cmdline* grub_preload_modules")
	isSearchPath := w.lastName() == "PATH" && IsNamed(w.File, "*.sh", ".profile", ".bashrc", ".bash_profile", "/etc/profile")
	return w.Dialect == shellEnv.grammar().Name && (isKernelLine || isSearchPath)
}
