# Publishes the playground with GitHub Pages, if CI passes on the default branch. It isn't part of
# release.yml, because by default the github-pages environment refuses deployments from tags.
# In the repository's settings, the source of Pages must be "GitHub Actions".
# This workflow has been checked with actionlint, but hasn't run on GitHub.

name: Pages

on:
  workflow_run:
    workflows: [CI]
    types: [completed]
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    # github.sha is the head of the default branch, which must be the commit that CI has tested.
    if: >-
      github.event_name == 'workflow_dispatch' ||
      (github.event.workflow_run.conclusion == 'success' &&
      github.event.workflow_run.event == 'push' &&
      github.event.workflow_run.head_sha == github.sha)
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build
        run: |
          mkdir -p dist/pages
          npx -y deno@2.9.6 run -qA main.ts playground --out dist/pages/index.html
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist/pages

  # The only job that may write. It runs no code of the project or its dependencies.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    concurrency: pages
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
