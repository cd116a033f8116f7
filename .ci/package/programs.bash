# What the scripts build and archives begin with, at the top of the sources. It builds the program for this machine and those
# for hosts into $work. The same commit and the same Go give the same bytes.
: "${GO:=go}" "${GOLEM_VERSION:=$(.ci/package/version)}"
# The time of the commit stands for that of the build. Sources from an archive have it as the time of their files.
: "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct 2>/dev/null || stat -c %Y go.mod)}"
export GO SOURCE_DATE_EPOCH GOLEM
umask 022

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# program SYSTEM ARCH builds $work/golem_SYSTEM_ARCH, once.
program() {
  [ -e "$work/golem_$1_$2" ] || CGO_ENABLED=0 GOOS=$1 GOARCH=$2 \
    "$GO" build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$GOLEM_VERSION" -o "$work/golem_$1_$2" .
}

program linux amd64
program linux arm64
program "$("$GO" env GOHOSTOS)" "$("$GO" env GOHOSTARCH)"
GOLEM=$work/golem_$("$GO" env GOHOSTOS)_$("$GO" env GOHOSTARCH) # writes the manual pages
