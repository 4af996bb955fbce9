# Runs the README's commands on the other platforms. It is separate from CI, so that the playground's
# page neither waits for them nor fails with them.
# This workflow has been checked with actionlint, but hasn't run on GitHub.

name: Platforms

on:
  push:
    branches: ["**"] # For a tag, release.yml has the same jobs.
  pull_request:

permissions:
  contents: read

concurrency:
  group: platforms-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04-arm, macos-15-intel, macos-15, windows-2025]
    uses: ./.github/workflows/readme.yml
    with:
      runner: ${{ matrix.runner }}
