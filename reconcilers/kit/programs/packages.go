package programs

import (
	"path"
	"slices"
)

// PackagesOf returns the value of MissingError.Packages for a program, by its name or its path in a usual directory.
func PackagesOf(program string) []string {
	if path.IsAbs(program) && !slices.Contains(packagedDirs, path.Dir(program)) {
		return nil
	}
	name := path.Base(program)
	if slices.Contains(namedLikeTheirPackage, name) {
		return []string{name}
	}
	return otherPackages(name)
}

var packagedDirs = []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// The plan refuses a glyph because of these lists. So add a program only together with all packages that ship it.

var namedLikeTheirPackage = []string{
	"certbot", "composer", "curl", "git", "jq", "mount", "openssl", "pipx", "podman", "rsync", "sqlite3", "ufw", "unzip", "wget", "zip",
}

func otherPackages(program string) []string {
	switch program {
	case "docker":
		return []string{"docker.io", "docker-ce", "moby-engine", "podman-docker", "docker-cli", "docker-ce-cli", "moby-cli"}
	case "docker-compose":
		return []string{"docker-compose", "docker-compose-*", "moby-compose"}
	case "htpasswd":
		return []string{"apache2-utils"}
	case "make":
		return []string{"make", "make-guile", "build-essential"}
	case "modprobe":
		return []string{"kmod"}
	case "mount.cifs":
		return []string{"cifs-utils"}
	case "mount.glusterfs":
		return []string{"glusterfs-client"}
	case "mount.nfs", "mount.nfs4":
		return []string{"nfs-common"}
	case "nft":
		return []string{"nftables"}
	case "nginx":
		return []string{"nginx", "nginx-*"}
	case "npm":
		return []string{"npm", "nodejs"}
	case "pip", "pip3":
		return []string{"python3-pip"}
	case "python3":
		return []string{"python3", "python3-*"}
	case "setfacl":
		return []string{"acl"}
	case "sshd":
		return []string{"openssh-server"}
	case "sshfs":
		return []string{"sshfs"}
	case "sudo", "visudo":
		return []string{"sudo", "sudo-*"}
	case "swapon":
		return []string{"mount"}
	case "systemctl":
		return []string{"systemd", "systemctl"}
	case "useradd", "groupadd":
		return []string{"passwd"}
	}
	return nil
}
