package servers

// A reload restarts all of Supervisor's programs.
var supervisor = &Server{
	Name: "Supervisor", Units: "supervisor", Settings: "/etc/supervisor/supervisord.conf",
	Load: Load{Reach: SomeFiles},
}

var _ = Add(supervisor)
