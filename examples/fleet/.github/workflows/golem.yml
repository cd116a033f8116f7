# `golem explain teams` has the settings that this workflow needs.
name: golem
on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 5 * * *"
permissions:
  contents: read
defaults:
  run:
    shell: bash
env:
  GOLEM_URL: ${{ vars.GOLEM_URL }}
  GOLEM_SHA256: ${{ vars.GOLEM_SHA256 }}
  KNOWN_HOSTS: ${{ vars.KNOWN_HOSTS }}
jobs:
  # Nobody has reviewed this code yet, so the job has no key.
  validate:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: sh .github/setup.sh
      - run: golem fmt --check --recursive
      - run: golem validate --out "$RUNNER_TEMP/files"
      - uses: actions/upload-artifact@v4
        with:
          name: files
          path: ${{ runner.temp }}/files
          include-hidden-files: true
      - run: golem test

  # A plan runs the pull request's commands as root. The environment holds the job until a maintainer approves.
  plan:
    if: github.event.pull_request.head.repo.full_name == github.repository
    needs: validate
    environment: review
    runs-on: ubuntu-latest
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: sh .github/setup.sh
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          AGE_KEY: ${{ secrets.AGE_KEY }}
      - run: |
          golem --on @all plan --markdown >"$RUNNER_TEMP/plan.md" || code=$?
          gh pr comment "$PR" --body-file "$RUNNER_TEMP/plan.md"
          exit "${code:-0}"
        env:
          PR: ${{ github.event.number }}
          GH_TOKEN: ${{ github.token }}

  apply:
    if: github.event_name == 'push'
    needs: validate
    environment: production
    concurrency: apply
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # golem needs the history to refuse an old commit
      - run: sh .github/setup.sh
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          AGE_KEY: ${{ secrets.AGE_KEY }}
      - run: golem --on @all apply --auto-approve --no-repeat --rollback-all --lock-timeout 5m

  status:
    if: github.event_name == 'schedule'
    environment: production
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # to tell an older commit from an unrelated one
      - run: sh .github/setup.sh
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
      - run: golem --on @all status --expect HEAD
