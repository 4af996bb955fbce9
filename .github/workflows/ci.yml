# Runs .ci/run and the README's commands on Linux x86-64: on every push and pull request, and for
# release.yml.
# This workflow has been checked with actionlint, but hasn't run on GitHub.

name: CI

on:
  push:
    branches: ["**"] # For a tag, release.yml calls this workflow.
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # .ci/run installs packages of Debian 12, and ruff from PyPI. The tests create network and mount
    # namespaces, which needs --privileged, and check that processes are gone, which needs an init
    # that reaps them.
    container:
      image: node:20-bookworm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # The checkout and the default HOME belong to the runner's user. As root, git refuses the
      # first, and mpcomm doesn't use a cache in the second.
      - name: Run .ci/run as root
        run: |
          chown -R root:root .
          HOME=/root .ci/run

  readme:
    uses: ./.github/workflows/readme.yml
    with:
      runner: ubuntu-24.04
