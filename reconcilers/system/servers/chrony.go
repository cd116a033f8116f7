package servers

var chrony = &Server{
	Name: "chrony", Units: "chrony", Settings: "/etc/chrony/chrony.conf",
	Load: Load{Reach: NoSettings},
}

var _ = Add(chrony)
