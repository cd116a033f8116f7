package servers

var gitlab = &Server{
	Name: "GitLab",
	Data: Data{Dirs: "/var/opt/gitlab", Packages: "gitlab-ce gitlab-ee", Series: 2, IsNotCopied: true}, // its servers are no units
}

var _ = Add(gitlab)
