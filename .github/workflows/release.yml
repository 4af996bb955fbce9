# Publishes the output of `deno task release` for a tag vVERSION, if CI passes on Linux x86-64.
# Another platform's file is included only if that platform's job has passed.
# This workflow has been checked with actionlint, but hasn't run on GitHub.

name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash # Named, so that it runs with pipefail.

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that the tag matches the version
        run: |
          for file in deno.json package.json; do
            version=$(jq -r .version "$file")
            if [ "$GITHUB_REF_NAME" != "v$version" ]; then
              echo "::error file=$file::The tag is $GITHUB_REF_NAME, but the version is $version"
              exit 1
            fi
          done

  ci:
    needs: version
    uses: ./.github/workflows/ci.yml

  # These jobs are named as in --platform. A matrix would have only one result.
  linux-arm64:
    needs: version
    uses: ./.github/workflows/readme.yml
    with:
      runner: ubuntu-24.04-arm

  macos-x86_64:
    needs: version
    uses: ./.github/workflows/readme.yml
    with:
      runner: macos-15-intel

  macos-arm64:
    needs: version
    uses: ./.github/workflows/readme.yml
    with:
      runner: macos-15

  windows-x86_64:
    needs: version
    uses: ./.github/workflows/readme.yml
    with:
      runner: windows-2025

  build:
    needs: [ci, linux-arm64, macos-x86_64, macos-arm64, windows-x86_64]
    if: ${{ !cancelled() && needs.ci.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build the files that every release has
        run: npx -y deno@2.9.6 task release --platform linux-x86_64
      # A file that can't be built is left out, also from SHA256SUMS.
      - name: Build again with the platforms that have passed
        env:
          NEEDS: ${{ toJSON(needs) }}
        run: |
          options=(--platform linux-x86_64)
          while read -r platform result; do
            if [ "$result" = success ]; then
              options+=(--platform "$platform")
            else
              echo "::warning::$platform is left out, because its job didn't pass"
            fi
          done < <(jq -r 'del(.ci) | to_entries[] | "\(.key) \(.value.result)"' <<<"$NEEDS")
          npx -y deno@2.9.6 task release "${options[@]}" ||
            echo "::warning::A file is left out, because it couldn't be built"
      # A release on GitHub has no folders.
      - name: Move the completions beside the other files
        working-directory: dist/release
        run: |
          mv completions/* .
          rmdir completions
          sed -i 's|  completions/|  |' SHA256SUMS
      - name: Run the default experiment with the executable
        run: dist/release/mpcomm-linux-x86_64 lab
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: dist/release
          if-no-files-found: error

  # The only job that may write. It runs no code of the project or its dependencies.
  publish:
    needs: build
    # By default, a failure of any earlier job would skip this one.
    if: ${{ !cancelled() && needs.build.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          options=(--verify-tag --title "mpcomm ${GITHUB_REF_NAME#v}")
          if [[ $GITHUB_REF_NAME == *-* ]]; then options+=(--prerelease); fi
          changes=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" "${options[@]}" --notes "See [the changelog]($changes)." ./*
