package servers

var _ = add(&Server{
	Name: "chrony", Units: "chrony", Settings: "/etc/chrony/chrony.conf",
	Load: Load{Reach: NoSettings},
})
