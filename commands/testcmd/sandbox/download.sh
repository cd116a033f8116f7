# shellcheck shell=sh
# Downloads packages with their dependencies into the working directory, and makes that a source for apt.
# Each argument is a request: "install NAME", "install NAME=VERSION" or "satisfy DEPENDENCIES".
exec 9>lock
flock 9
mkdir -p apt/lists/partial apt/archives/partial pool
apt() { apt-get -qq -o Dir::State::Lists="$PWD/apt/lists" -o Dir::Cache="$PWD/apt" -o APT::Sandbox::User=root "$@" >&2; }

if [ -z "$(find . -maxdepth 1 -name updated -mmin -60)" ]; then
  apt update --error-on=any -o Acquire::Languages=none
  touch updated
fi

# A request that apt cannot resolve is only printed. The apply reports it, or finds the package in a repository of the scroll.
: >requests.new
for request; do
  if apt --download-only --allow-downgrades "${request%% *}" -- "${request#* }"; then
    echo "$(date +%s) $request" >>requests.new
  elif apt --simulate --allow-downgrades "${request%% *}" -- "${request#* }" 2>/dev/null; then
    exit 1
  else
    echo "${request#* }"
  fi
done

# Other tests may be reading the index, so each file appears by a rename.
for deb in apt/archives/*.deb; do
  if [ ! -e "$deb" ] || [ -e "$deb.entry" ]; then continue; fi
  sum=$(sha256sum <"$deb" | cut -d' ' -f1)
  ln -f "$deb" "pool/$sum.deb"
  dpkg-deb --field "$deb" >entry
  printf 'Filename: pool/%s.deb\nSize: %s\nSHA256: %s\n\n' "$sum" "$(stat -c %s "$deb")" "$sum" >>entry
  mv entry "$deb.entry"
done
find apt/archives -name '*.entry' -exec cat {} + >Packages.new
mv Packages.new Packages
cat requests.new >>requests
