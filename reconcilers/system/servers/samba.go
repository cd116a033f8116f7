package servers

import (
	"slices"
	"strings"

	"golem/internal/pattern"
)

var samba = &Server{
	Name: "Samba", Units: "smbd", Packages: "samba", Settings: "/etc/samba/smb.conf", HasSemicolonComments: true,
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: iniSyntax,
		// smb.conf(5) marks none. main and open_sockets_smbd (source3/smbd/server.c) use these once, or its RPC helpers do.
		Starts: []Start{
			{What: "its addresses and ports", Names: "smbports serversmbtransports bindinterfacesonly", Find: changedBoundInterfaces},
			{
				What: "its role, workgroup, directories, guest and database of users",
				Names: "workgroup clustering lockdir lockdirectory piddirectory statedirectory cachedirectory privatedir ncalrpcdir " +
					"guestaccount smbpasswdfile maxopenfiles changenotify kernelchangenotify",
				Find: func(c *Change) ([]Setting, error) {
					return slices.DeleteFunc(c.Changed().Named("serverrole passdbbackend"), isSambaDefault), nil
				},
			},
		},
		// The process of each new connection uses these: first those of the protocol and the login, then the defaults of the shares.
		Reloads: "include interfaces serverstring server*protocol m*protocol protocol serversigning *smbencrypt serversmb3* smb2* smb3* " +
			"servermultichannelsupport client* unixextensions hostmsdfs deadtime keepalive maxsmbdprocesses nameresolveorder dnsproxy " +
			"maptoguest restrictanonymous ntlmauth lanmanauth usernamemap* obeypamrestrictions unixpasswordsync " +
			"pampasswordchange passwd* *script logon* usershare* log* maxlogsize debug* syslog* panicaction loadprinters " +
			"disablespoolss showaddprinterwizard localmaster domainmaster preferredmaster oslevel wins* allowinsecurewidelinks " +
			"minreceivefilesize getwdcache comment path available brows*able guestok guestonly public read* writ* *users *hosts hosts* " +
			"force* *mask *mode inherit* hide* *veto* dontdescend delete* map* store* dos*time* dosfilemode easupport *acl* *case* " +
			"mangled* *oplocks *locking *locks strict* syncalways usesendfile aio*size followsymlinks widelinks *exec *execclose " +
			"maxconnections accessbasedshareenum cscpolicy durablehandles fstype vfsobject*",
		AlsoReloads: func(s Setting) bool {
			isOfShare := !slices.Contains([]string{"", "global", "globals"}, folded(s.Scope))
			isOfModule := strings.Contains(s.Name, ":") && !s.Is("idmap* rpc* smbd* dbwrap*") // like fruit:metadata
			return isOfShare || isOfModule || isSambaDefault(s)
		},
	},
	Tests: []ConfigTest{{
		Name: "samba", Each: "/usr/sbin/smbd", Command: "/usr/bin/testparm --suppress-prompt", Unit: "smbd.service", Reads: "/etc/samba",
		Server: "smbd", OperandOptions: "-s --configfile", AnyExit: true,
		Fatal: pattern.Of(`(.*\nError loading services)`), Tolerated: pattern.Of(`(Unknown parameter encountered: .*)`),
		Harmless: []string{"Loaded services file OK"}, // smbd starts in spite of testparm's later findings
	}},
	ProgramPackages: "samba",
}

var _ = Add(samba)

// isSambaDefault reports whether a line is one of those that many files have, although it only repeats a default.
func isSambaDefault(s Setting) bool {
	lines := "security=user serverrole=auto serverrole=standalone serverrole=standaloneserver passdbbackend=tdbsam encryptpasswords=yes"
	return slices.Contains(strings.Fields(lines), folded(s.Name+"="+s.Value))
}

// changedBoundInterfaces returns a changed list of interfaces, if smbd listens only on those.
func changedBoundInterfaces(c *Change) ([]Setting, error) {
	if only, isSet := c.After.Last("bindinterfacesonly"); !isSet || slices.Contains([]string{"no", "false", "off", "0"}, folded(only.Value)) {
		return nil, nil
	}
	return c.Changed().Named("interfaces"), nil
}
