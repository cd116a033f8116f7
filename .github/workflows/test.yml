name: test
on:
  push:
    branches: ["**"] # for a tag, release.yml calls this workflow
  pull_request:
  workflow_call:
    inputs:
      all-stories:
        description: Run every story, however long that takes
        type: boolean
        default: false
permissions:
  contents: read
jobs:
  user:
    name: make test and make race, as an ordinary user
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
      - run: make test
      - run: make race
  root:
    name: make test, test-hosts and lint, as root
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.all-stories && 350 || 90 }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the stories rotate with the number of commits
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false # root has caches of its own
      - run: sudo env "PATH=$PATH" CI=true .ci/run ${{ inputs.all-stories && '--all-stories' || '' }}
