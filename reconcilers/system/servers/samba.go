package servers

var _ = add(&Server{
	Name: "Samba", Units: "smbd", Packages: "samba", Settings: "/etc/samba/smb.conf",
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: iniSyntax,
		Starts: []Start{{What: "its ports", Names: "smbports"}},
	},
})
