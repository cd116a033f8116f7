name: ubuntu
on:
  workflow_dispatch:
  schedule:
    - cron: "17 4 * * 1"
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        suite: [jammy, noble, resolute]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
      - name: Boot hosts with this release, from the runner's own mirror
        env:
          SUITE: ${{ matrix.suite }}
        run: |
          mirror=$(cat /etc/apt/apt-mirrors.txt /etc/apt/sources.list.d/ubuntu.sources | grep -oE -m1 'https?://[^[:space:]]+/ubuntu')
          sudo env "PATH=$PATH" CI=true GOLEM_MIRROR="$mirror" make release-test PARTS=ubuntu UBUNTU="$SUITE"
