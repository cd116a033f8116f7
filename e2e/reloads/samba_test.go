package reloads

const (
	smbAsGuest = "smbclient -N //127.0.0.1/site "
	smbAsAnn   = "smbclient -U ann%secret //127.0.0.1/site "
	smbRead    = smbAsGuest + "-c 'get page -' | grep served"
	smbWrite   = smbAsAnn + "-c 'put /etc/hostname new'; stat -c '%U %a' /srv/site/new; rm -f /srv/site/new"
	smbList    = smbAsAnn + "-c ls | awk '/^  / {print $1}' | sort"
)

// inGlobal adds lines to [global]. A change's add goes to the share.
func inGlobal(lines, shows string) change {
	return change{from: "[global]\n", to: "[global]\n" + lines + "\n", name: change{add: lines}.title(), shows: shows}
}

var newShare = change{
	name: "a share", add: "[other]\npath = /srv/site\nguest ok = yes", shows: "smbclient -N //127.0.0.1/other -c 'get page -'", isCommon: true,
}

var _ = add(server{
	name: "Samba", unit: "smbd", file: "/etc/samba/smb.conf",
	setup: `useradd ann; printf 'secret\nsecret\n' | smbpasswd -sa ann
mkdir -m 777 /srv/site; cd /srv/site; echo served >page; ln -s page link; touch private; chmod 600 private
printf '[site]\npath = /srv/site\nguest ok = yes\n' >>/etc/samba/smb.conf`,
	ready:  "nc -z 127.0.0.1 445",
	source: "testparm -v of version 4.17, shuffled: the first that smbclient or ss shows; then the addresses, ports and common ones",
	settings: []change{
		{add: "guest ok = no", shows: smbRead, isCommon: true},
		{add: "write list = ann", shows: smbWrite, isCommon: true},
		{add: "case sensitive = yes", shows: smbAsGuest + "-c 'get PAGE -'"},
		{add: "root postexec = touch /run/left", shows: smbRead + "; sleep 0.5; rm -v /run/left"},
		{add: "preexec = /bin/false\npreexec close = yes", shows: smbRead},
		{add: "follow symlinks = no", shows: smbAsGuest + "-c 'get link -'"},
		inGlobal("bind interfaces only = yes\ninterfaces = 127.0.0.1", ""),
		inGlobal("guest account = root", smbAsGuest+"-c 'get private -'"),
		{add: "comment = Our files", shows: "smbclient -N -L 127.0.0.1 | grep site"},
		inGlobal("passdb backend = tdbsam:/var/lib/samba/private/other.tdb", "smbclient -U ann%wrong //127.0.0.1/site -c 'get page -'"),
		inGlobal("server max protocol = SMB2_10", smbAsGuest+"--option='client min protocol=SMB3' -c 'get page -'"),
		inGlobal("lock directory = /run/samba/other", "ls -l /proc/$(systemctl show -P MainPID smbd)/fd | grep -om1 /run/samba/other"),
		inGlobal("pid directory = /run/samba/other", "grep -cx $(systemctl show -P MainPID smbd) /run/samba/other/smbd.pid | grep 1"),
		{add: "read only = no\nread list = nobody\ncreate mask = 0600", shows: smbWrite, isCommon: true},
		{add: "hide unreadable = yes", shows: smbList},
		{add: "available = no", shows: smbRead},
		inGlobal("hosts allow = 192.0.2.0/24\nhosts deny = 127.0.0.1", smbRead),
		inGlobal("server min protocol = SMB3", smbAsGuest+"-m SMB2_10 -c 'get page -'"),
		inGlobal("ntlm auth = disabled", smbList),
		{add: "valid users = ann", shows: smbRead, isCommon: true},
		inGlobal("smb ports = 445", ""),
		{name: "map to guest", from: "map to guest = bad user", to: "map to guest = never", shows: "smbclient -U eve%x //127.0.0.1/site -c 'get page -'"},
		{name: "workgroup", from: "workgroup = WORKGROUP", to: "workgroup = OFFICE", shows: "rpcclient -U% 127.0.0.1 -c lsaquery | grep Name"},
		{
			name: "a repeated default", from: "server role = standalone server", to: "security = user\nfollow symlinks = no",
			shows: smbAsGuest + "-c 'get link -'", isCommon: true,
		},
		newShare,
	},
	clients: clients{
		quick: smbRead,
		// smbclient does not connect again, and each read goes to a file of its own.
		open: `rm -f /run/before /run/after
{ echo 'get page /run/before'; until [ -s /run/before ]; do sleep 0.1; done; hold; echo 'get page /run/after'; } | ` + smbAsAnn + `
grep served /run/after`,
	},
	trials: []trial{{name: "in use", change: newShare}},
})
