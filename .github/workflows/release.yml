# For a tag such as v1.2.3: the packages, the image and their checksums, in a draft release.
# It runs no test and pushes to no registry.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      options: --privileged # mmdebstrap mounts file systems
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag names the version of the source
        run: grep -Fx "#define CRAFT_VERSION \"${GITHUB_REF_NAME#v}\"" lib/base/version.h
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Build the Debian packages, the image, the tarball and the RPM
        run: |
          git config --global --add safe.directory "$PWD"
          make image
          make dist
      - name: Write the checksums
        run: |
          mkdir build/release
          cp build/deb/*.deb build/deb-arm64/*.deb build/image/*.tar build/dist/packages/* build/release
          cd build/release
          sha256sum bundled.tsv craft* > SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/release
          if-no-files-found: error
          overwrite: true

  draft:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - name: Create the draft
        run: |
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "craft ${GITHUB_REF_NAME#v}" \
            --notes "See CHANGELOG.md." ./*
