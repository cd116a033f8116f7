# Modelled on Miniforge's: asks for a licence and a prefix, links files from a cache of packages, and adds a block to a start file.
# slow: quick scripts have its steps
# flags: --user ann
# shell: bash
# asks: Accept the licence? => yes
# asks: Prefix: => /home/ann/my forge
# shows: /home/ann/.bashrc
# works: runuser -l ann -c 'bash -ic tool' | grep 1.0; test "$(stat -c %h '/home/ann/my forge/bin/tool')" = 2
set -e
read -rp 'Accept the licence? ' answer </dev/tty
[[ $answer == yes ]]
read -rp 'Prefix: ' prefix </dev/tty
mkdir -p "$prefix/pkgs" "$prefix/envs" ~/.forge
curl -fsSL @VENDOR@/tool.tar.gz | tar xz -C "$prefix/pkgs"
cp -al "$prefix"/pkgs/tool/* "$prefix"
echo "$prefix" >>~/.forge/environments.txt
printf '# >>> forge >>>\nexport PATH="%s/bin:$PATH"\n# <<< forge <<<\n' "$prefix" >>~/.bashrc
