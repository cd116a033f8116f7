package formats

import "strings"

// sambaSynonyms maps the other names of Samba's parameters to the main ones, without blanks. They are from smb.conf(5).
// A "!" marks a name that means the opposite.
var sambaSynonyms = map[string]string{
	"writeable": "!readonly", "writable": "!readonly", "writeok": "!readonly", "enablespoolss": "!disablespoolss",
	"public": "guestok", "onlyguest": "guestonly", "browsable": "browseable", "printok": "printable",
	"allowhosts": "hostsallow", "denyhosts": "hostsdeny", "createmode": "createmask", "directorymode": "directorymask",
	"directory": "path", "group": "forcegroup", "exec": "preexec", "printer": "printername", "printcap": "printcapname",
	"preload": "autoservices", "casesignames": "casesensitive", "default": "defaultservice", "vfsobject": "vfsobjects",
	"debuglevel": "loglevel", "debugtimestamp": "timestamplogs", "preferedmaster": "preferredmaster", //nolint:misspell // Samba's name
	"protocol": "servermaxprotocol", "maxprotocol": "servermaxprotocol", "minprotocol": "serverminprotocol",
	"root": "rootdirectory", "rootdir": "rootdirectory", "lockdir": "lockdirectory", "privatedirectory": "privatedir",
	"binddnsdirectory": "binddnsdir", "winbinduid": "idmapuid", "winbindgid": "idmapgid", "ldappasswordsync": "ldappasswdsync",
	"socketaddress": "nbtclientsocketaddress", "unixextensions": "smb1unixextensions",
}

// sambaParameter returns the main name of a parameter, and whether the given name means its opposite.
func sambaParameter(name string) (parameter string, isInverse bool) {
	name = strings.ToLower(strings.Join(strings.Fields(name), ""))
	if other, ok := sambaSynonyms[name]; ok {
		return strings.CutPrefix(other, "!")
	}
	return name, false
}

// sameSambaName reports whether two names set one parameter. An undo restores a raw value, so it takes no inverse name.
func sameSambaName(t target, a, b string) bool {
	if !t.synonyms {
		return strings.EqualFold(strings.Join(strings.Fields(a), ""), strings.Join(strings.Fields(b), ""))
	}
	x, xIsInverse := sambaParameter(a)
	y, yIsInverse := sambaParameter(b)
	return x == y && (!t.peels || xIsInverse == yIsInverse)
}

// opposite returns the opposite of a truth value, if the line that counts for w's key has the inverse name. Otherwise it
// returns the value, and false.
func (e Editor) opposite(text []byte, w Wish, value any) (any, bool) {
	if w.Dialect != sambaINI.grammar().Name || e.lines != ini || w.Member {
		return value, false
	}
	s, t, err := ini.open(text, w)
	if err != nil {
		return value, false // the edit reports the text
	}
	found := ini.matches(s, t)
	word, err := sambaINI.grammar().plainText(value)
	if err != nil || len(found) == 0 {
		return value, false
	}
	_, keyIsInverse := sambaParameter(t.key)
	_, lineIsInverse := sambaParameter(s.rows[found[len(found)-1]].key)
	if pair, truth, isTruth := pairOf(word); isTruth && keyIsInverse != lineIsInverse {
		return pair.word(!truth), true
	}
	return value, false
}
