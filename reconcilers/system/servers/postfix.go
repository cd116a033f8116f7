package servers

var _ = add(&Server{
	Name: "Postfix", Units: "postfix", Settings: "/etc/postfix/main.cf /etc/postfix/master.cf",
	Load: Load{Unasked: Reload, Reach: SomeSettings},
})
