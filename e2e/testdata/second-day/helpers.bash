# Each script here starts with these lines. It may use sudo as ann, and the server of ../vendor.sh.
# The fingerprint leaves out /var/cache/apt, so scripts keep their downloads there.
set -Eeu
trap 'echo "FAILED: $BASH_COMMAND"' ERR
said=/dev/shm/said

# g runs golem with --auto-approve, and keeps its output for says.
g() {
	local code=0
	echo "\$ golem $*"
	golem "$1" --auto-approve "${@:2}" >$said 2>&1 || code=$?
	cat $said
	return $code
}

# says wants a text in the last output of g, wherever its lines break.
says() { tr -s ' \n' '  ' <$said | grep -aqF -- "$1" || { echo "FAILED: golem did not say: $1"; return 1; }; }

# is wants two texts to be equal.
is() { [ "$1" = "$2" ] || { echo "FAILED: '$1', want '$2'"; return 1; }; }

# scroll writes its input to /root/site as the scroll "web".
scroll() { mkdir -p /root/site; { echo 'name = "web"'; cat; } >/root/site/main.hcl; }

# deb NAME VERSION builds /var/cache/apt/NAME.deb, with a configuration file, a service, a directory for data, and a file of that version alone.
deb() {
	local at=/var/cache/apt/$1
	mkdir -p $at/{DEBIAN,etc/$1,usr/share/$1,lib/systemd/system}
	printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: Nobody <nobody@localhost>\nDescription: a package of a test\n' $1 $2 >$at/DEBIAN/control
	echo /etc/$1/conf >$at/DEBIAN/conffiles
	echo shipped >$at/etc/$1/conf
	echo $2 | tee $at/usr/share/$1/only-$2 >$at/usr/share/$1/version
	printf '[Service]\nExecStart=/bin/sh -c "cp /usr/share/%s/version /run/%s.runs; exec sleep infinity"\n' $1 $1 >$at/lib/systemd/system/$1.service
	printf '#!/bin/sh\nmkdir -p /var/lib/%s\nsystemctl daemon-reload\nsystemctl restart %s\n' $1 $1 | install -m 755 /dev/stdin $at/DEBIAN/postinst
	dpkg-deb -Znone --build $at $at.deb >/dev/null
	rm -r $at
}

# runs NAME VERSION wants the service of such a package to run that version.
runs() { systemctl -q is-active $1; timeout 20 sh -c "until grep -qx $2 /run/$1.runs; do sleep .1; done"; }
