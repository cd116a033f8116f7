# Runs in a tree with sudo, sudo-rs and rust-coreutils, and makes the programs written in Rust the host's own.
# The coreutils in $from_gnu stay GNU's.

# replace PATH PROGRAM moves a package's file aside, also for its upgrades, and links to another program.
replace() {
	dpkg-divert --quiet --local --no-rename --divert "$1.debian" --add "$1"
	cp -a "$1" "$1.debian"
	ln -s "$2" "$1.link"
	mv "$1.link" "$1"
}

replace /usr/bin/sudo /usr/lib/cargo/bin/sudo
replace /usr/sbin/visudo /usr/lib/cargo/bin/visudo
for path in $(dpkg-query --listfiles coreutils | grep -E '^/usr/s?bin/'); do
	name=${path##*/}
	case " $from_gnu " in *" $name "*) continue ;; esac
	if [ -e "/usr/lib/cargo/bin/coreutils/$name" ]; then replace "$path" "/usr/lib/cargo/bin/coreutils/$name"; fi
done
