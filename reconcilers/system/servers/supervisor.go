package servers

// A reload restarts all of Supervisor's programs.
var _ = add(&Server{
	Name: "Supervisor", Units: "supervisor", Settings: "/etc/supervisor/supervisord.conf",
	Load: Load{Reach: SomeFiles},
})
