# Publishes the manual. In the repository's settings, set the source of Pages to "GitHub Actions".
name: site
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    container: debian:12 # the site is tested with this release's theme
    timeout-minutes: 15
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make mkdocs-material python3-markdown-it
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: make site
      - uses: actions/upload-pages-artifact@v3
        with:
          path: dist/site
  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    concurrency: pages
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
