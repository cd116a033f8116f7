package servers

var _ = Add(&Server{
	Name: "OpenLDAP", ProgramPackages: "slapd",
	Data: Data{Dirs: "/var/lib/ldap", Packages: "slapd", Series: 2, Unit: "slapd.service"},
})
