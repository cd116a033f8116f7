// Package secrets finds passwords, tokens and keys in texts, by their names and their formats. It prefers false
// positives: a false alarm only costs a variable, but a miss publishes a password.
package secrets

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"unicode"

	"golem/internal/pattern"
)

// A Span is the byte range of a secret in a text.
type Span struct {
	From, To int
	Name     string // the setting's name, or else a noun like "password"
}

// Find returns the secrets in a text, in order and without overlaps. It also searches for the given known secrets.
func Find(text string, known ...string) []Span {
	formed := byForm(text)
	named := slices.DeleteFunc(byName(text), func(s Span) bool { // a password like TopSecret must not pass for a setting's name, which is printed
		nameEnd := strings.LastIndex(text[:s.From], s.Name) + len(s.Name)
		return slices.ContainsFunc(formed, func(f Span) bool { return f.From < nameEnd && nameEnd <= f.To })
	})
	all := slices.Concat(named, formed)
	for _, secret := range known {
		for from := 0; ; {
			at := strings.Index(text[from:], secret)
			if at < 0 {
				break
			}
			from += at + len(secret)
			all = append(all, Span{from - len(secret), from, "secret"})
		}
	}
	slices.SortStableFunc(all, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	var merged []Span
	for _, s := range all {
		if last := len(merged) - 1; last >= 0 && s.From <= merged[last].To {
			merged[last].To = max(merged[last].To, s.To)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// Distinctive reports whether a secret is unusual enough to search other texts for. "postgres" would match everywhere.
func Distinctive(secret string) bool {
	if strings.Contains(secret, "\n") || isPath().MatchString(secret) {
		return false
	}
	isMixed := strings.ContainsFunc(secret, unicode.IsDigit) && strings.ContainsFunc(secret, unicode.IsLetter)
	return len(secret) >= 12 || (len(secret) >= 6 && isMixed)
}

// IsKeyFile reports whether a file's name suggests that its whole content is secret.
func IsKeyFile(file string) bool {
	name := strings.ToLower(path.Base(file))
	return keyFile().MatchString(name) || (passwordTable().MatchString(name) && !programDir().MatchString(file))
}

var (
	keyFile = pattern.Of(`\.(key|p12|pfx|jks|keystore|keytab|kdbx|secrets?|token|pass|passwd|password|pw)$|htpasswd|htdigest|` +
		`^\.?(netrc|pgpass|secring\.gpg|secrets?|token|passwords?|sasl_passwd(\.db)?|credentials|id_(rsa|dsa|ecdsa|ed25519))$`)
	// passwordTable matches the names of files that list logins. Callers exempt programs, like /usr/bin/passwd.
	passwordTable = pattern.Of(`(^|[._-])(passw(or)?ds?|secrets?|psk|credentials|userlist)(\.(txt|client|list|map))?$|\.keys$`)
	programDir    = pattern.Of(`/(s?bin|pam\.d|cron\.\w+)/`)
	// form matches the known formats of secrets. Each group captures a secret, and its name becomes Span.Name.
	form = pattern.Of(`(?P<key>-----BEGIN [A-Z0-9 ]*(?:PRIVATE KEY|Static key)(?s:.*?)(?:-----END [^-\n]*-----|\z))` +
		`|(?P<key>AGE-SECRET-KEY-(?:PQ-)?1\w+)` +
		`|://[^/\s:@]*:(?P<password>[^\s/"']+)@` +
		`|://[\w.-]*:(?P<password>\d*[A-Za-z+][\w+]*/[\w+/=]*)@` + // a password with a slash; require a non-digit to rule out host:80/path@
		`|https?://(?P<token>[\w-]{20,})@` +
		`|(?i:bearer|authorization["']?:? +["']?(?:basic|token)) +(?P<token>[\w.~+/=-]{6,})` +
		`|(?P<hash>\$(?:1|2[abxy]?|5|6|7|g?y|apr1|argon2\w*)\$[\w./$=,+-]{8,}|\{S?SHA\d*\}[\w+/=]{20,})` +
		`|\b(?P<token>gh[pousr]_\w{20,}|github_pat_\w{20,}|glpat-[\w-]{16,}|xox[a-z]-[\w-]{10,}|[sr]k_(?:live|test)_\w{10,}|` +
		`AKIA[A-Z0-9]{16}|eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]+)` +
		`|(?:hooks\.slack\.com/services|discord(?:app)?\.com/api/webhooks|hc-ping\.com|api\.telegram\.org)/(?P<token>[\w/:-]{10,})` +
		`|\b(?:mysql|mariadb)[\w-]*` + arguments + `-p(?P<password>` + word + `)` +
		`|\b(?:redis-cli` + arguments + `-a|sshpass -p|ldap[a-z]+` + arguments + `-w) *(?P<password>` + word + `)` +
		`|\b(?:mongo(?:sh|dump|restore|export|import)|(?:docker|podman) login)` + arguments + `-p +(?P<password>` + word + `)` +
		`|\b(?:curl|lftp)` + arguments + `(?:-u|--user) *["']?[^\s:,]+[:,](?P<password>[^\s"']+)` +
		`|\bhtpasswd(?: +-\w+)* +-\w*b\w*(?: +-\w+)*(?: +[^\s|;>&]+){1,2} +(?P<password>"[^"\n]*"|'[^'\n]*'|[^\s"'|;>&]+)` +
		`|\w:(?P<password>[^\n"'|]+?)["']? *\| *(?:sudo +)?chpasswd\b` +
		`|\b(?i:password|identified(?: with \w+)? by) +(?P<password>'[^'\n]*')` +
		`|\w:(?P<password>[^\s"']+)@(?:tcp|unix)\(` +
		`|\b(?:r[ow]community6?|insecure-password)[ \t]+(?P<password>` + word + `)` +
		`|\{(?i:plain|clear|cleartext|crypt|[a-z-]*md5)\}(?P<password>[^\s:"']+)` +
		`|(?m:^\[[\w.-]+\](?::\w+)?[ \t]+[^\s:]+:)(?P<password>[^\s\[]\S*)` +
		`|\bcreateUser [^\n]*? (?:MD5|SHA[\d-]*) +(?P<password>` + word + `)(?: +(?:DES|AES[\d-]*) +(?P<password>` + word + `))?` +
		`|\b(?:echo(?: -n)?|printf(?: ["']?%s\S*)?) +(?P<password>` + word + `) *\| *(?:sudo +)?` +
		`(?:(?:sasl|smb|ht|vnc)?passwd|cryptsetup|kinit|[^\n|;]* --?pass\w*[ -](?:fd|stdin))` +
		`|\bipmitool` + arguments + `-P *(?P<password>` + word + `)` +
		`|\b(?:smb|rpc)client` + arguments + `(?:-U|--user)[ =]*[^\s%]+%(?P<password>[^\s"']+)` +
		`|(?m:^[ \t]*(?:MONITOR +\S+ +\d+|BasicAuth) +\S+ +)(?P<password>` + word + `)` +
		`|(?m:^user \S+ [^\n]*?>)(?P<password>\S+)`)
)

// arguments matches the text between a command and one of its flags, including continued lines.
const arguments = `(?:[ \t](?:\\\n|[^\n|;])*?)??(?:[ \t]|\\\n)`

// word matches one shell argument.
const word = `"[^"\n]*"|'[^'\n]*'|[^\s"']+`

// byForm finds secrets by their format, or by the command that they are passed to.
func byForm(text string) []Span {
	var all []Span
	names := form().SubexpNames()
	for _, m := range form().FindAllStringSubmatchIndex(text, -1) {
		for i, name := range names {
			from, to := m[2*i], m[2*i+1]
			if name == "" || from < 0 {
				continue
			}
			if isQuote(text[from]) {
				from, to = from+1, to-1
			}
			if from < to && !isReference().MatchString(text[from:to]) {
				all = append(all, Span{from, to, name})
			}
		}
	}
	return all
}

func isQuote(c byte) bool { return c == '"' || c == '\'' }

// Plain reports whether text from a file that is not world-readable is safe to show. Each word must be a number, an
// address, a path or a keyword like "yes", or occur in the given public text, such as the file as its package shipped it.
func Plain(text, public string) bool {
	public = strings.ToLower(public)
	isBreak := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"',;=[]{}`, r) }
	for _, w := range strings.FieldsFunc(text, isBreak) {
		isHarmless := isMeasure().MatchString(w) || isPath().MatchString(w) || isSwitch().MatchString(w)
		if !isHarmless && !strings.Contains(public, strings.ToLower(w)) {
			return false
		}
	}
	return true
}

var isMeasure = pattern.Of(`^(?i:-?\d{1,5}(\.\d+)?([kmgt]i?b?|m?s|min|[hd%])?|-?(\d{1,3}\.){3}\d{1,3}([:/]\d{1,5})?|-?[0-9a-f:]*::[0-9a-f:]*(/\d+)?|\*)$`)
