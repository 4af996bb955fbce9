# Runs the README's commands on one system as a user would: without root or added tools, and in the
# system's own shell.
# This workflow has been checked with actionlint, but hasn't run on GitHub.

name: README

on:
  workflow_call:
    inputs:
      runner:
        type: string
        required: true

permissions:
  contents: read

jobs:
  readme:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: npx -y deno@2.9.6 task lab
      - run: npx -y deno@2.9.6 task compile
      - run: npx -y deno@2.9.6 task playground --out dist/playground.html
      - run: ./dist/mpcomm lab --out dist/logs --report dist/report.html
      - run: ./dist/mpcomm simulate order --swarm --seed 1 --runs 100
      - run: npx -y deno@2.9.6 task test
        if: ${{ !cancelled() }}
