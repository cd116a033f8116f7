# Packs Debian's puma as a gem in vendor/cache, and writes a Gemfile with its lock. Like the real gem, it compiles an extension.
set -eu
code=$PWD
mkdir -p vendor/cache
cd "$(mktemp -d)"
mkdir lib bin ext
for feature in puma nio; do cp -rL "$(dirname "$(gem which $feature)")/." lib; done
cp "$(gem which nio4r_ext)" lib
cp "$(gem which puma/puma_http11)" lib/puma
printf '#!/usr/bin/env ruby\nrequire "compiled"; require "puma/cli"; Puma::CLI.new(ARGV).run\n' >bin/puma
echo 'require "mkmf"; create_makefile "compiled"' >ext/extconf.rb
echo 'void Init_compiled(void) {}' >ext/compiled.c
cat >puma.gemspec <<'END'
Gem::Specification.new('puma', '99') do |gem|
  gem.summary, gem.authors, gem.files, gem.executables, gem.extensions = 'puma', ['Debian'], Dir['*/**/*'], ['puma'], ['ext/extconf.rb']
end
END
gem build --silent puma.gemspec --output "$code/vendor/cache/puma-99.gem"
cd "$code"
printf 'source "file:///srv/gems"\ngem "puma", "99"\n' >Gemfile
cat >Gemfile.lock <<'END'
GEM
  remote: file:///srv/gems/
  specs:
    puma (99)

PLATFORMS
  ruby

DEPENDENCIES
  puma (= 99)
END
