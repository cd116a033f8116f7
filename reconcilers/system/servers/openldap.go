package servers

var openldap = &Server{
	Name: "OpenLDAP", ProgramPackages: "slapd",
	Data: Data{Dirs: "/var/lib/ldap", Packages: "slapd", Series: 2, Unit: "slapd.service"},
}

var _ = Add(openldap)
