package servers

var _ = Add(&Server{
	Name: "chrony", Units: "chrony", Settings: "/etc/chrony/chrony.conf",
	Load: Load{Reach: NoSettings},
})
