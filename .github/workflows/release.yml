# A tag v1.2.3 tests, builds and publishes a release, under the names of tools/release/names. `make release` does the same up to the publishing.
# tools/release/README.md says what the owner of the repository has to do once. Each job has only the rights that it needs.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/build.yml
  build:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0}
      - name: Check that the commit has no later tag, whose version this run would publish
        run: test "$(tools/release/tag.sh)" = "$GITHUB_REF_NAME"
      - uses: ./.github/actions/toolchains
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring libarchive-tools # for the image and the files
      - run: make release
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: dist
          path: |
            dist/notes.md
            dist/release
            dist/packages/pypi
            dist/packages/npm
            dist/packages/maven
            dist/image.tar
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with: {path: dist/site, retention-days: 30} # as long as the job site can be repeated; the default is one day
  files:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/notes.md ${{ contains(github.ref_name, '-') && '--prerelease' || '' }} dist/release/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
  image:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: tools/image/publish.sh "${GITHUB_REF_NAME#v}"
  site:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {pages: write, id-token: write}
    environment: github-pages
    steps:
      - uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
  pypi:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {id-token: write}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - uses: pypa/gh-action-pypi-publish@dc37677b2e1c63e2034f94d8a5b11f265b73ba33 # v1.14.2
        with: {packages-dir: dist/packages/pypi, skip-existing: true} # so that the job can be repeated
  npm:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 270 # publish.sh waits up to four hours for npm's scans
    permissions: {contents: read, id-token: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: {node-version: "26", registry-url: "https://registry.npmjs.org"}
      - run: tools/packages/npm/publish.sh dist/packages/npm
  maven: # no release candidates: one jar uses most of Maven Central's free limit for a month
    if: ${{ !contains(github.ref_name, '-') }}
    needs: build
    runs-on: ubuntu-24.04
    env:
      MAVEN_CENTRAL_TOKEN: ${{ secrets.MAVEN_CENTRAL_TOKEN }}
      MAVEN_SIGNING_KEY: ${{ secrets.MAVEN_SIGNING_KEY }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - if: env.MAVEN_CENTRAL_TOKEN != ''
        run: tools/packages/maven/publish.sh --upload
      - if: env.MAVEN_CENTRAL_TOKEN == ''
        run: echo "::notice::The Java package was not published, because there is no secret MAVEN_CENTRAL_TOKEN. tools/release/README.md says how to get one."
  homebrew: # finds the formula in the folder Formula of the default branch
    if: ${{ !contains(github.ref_name, '-') }}
    needs: files
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {ref: "${{ github.event.repository.default_branch }}"}
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - run: |
          mkdir -p Formula
          cp dist/release/oncelog.rb Formula
          git add Formula
          git -c user.name="github-actions[bot]" -c user.email="github-actions[bot]@users.noreply.github.com" commit -m "release: install $GITHUB_REF_NAME with Homebrew"
          git push
  brew-install: # with the commands of docs/install.md
    needs: homebrew
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - shell: bash
        run: |
          grep -oE 'brew (trust|tap|install) [^`]+' docs/install.md >"$RUNNER_TEMP/brew.sh"
          bash -ex "$RUNNER_TEMP/brew.sh"
          oncelog version | grep -F "${GITHUB_REF_NAME#v}"
  action: # action.yml, with the release that it downloads
    needs: files
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./
        with:
          version: ${{ github.ref_name }}
          dev: --topic orders:3
      - run: seq 3 | oncelog produce orders
        shell: bash
      - uses: ./
        with:
          version: ${{ github.ref_name }}
          try: -- sh -c 'seq 3 | oncelog produce receipts -b "$KAFKA_BOOTSTRAP_SERVERS"'
