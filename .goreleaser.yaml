# The downloads of a release. tools/release/files.sh builds them, with the repository of tools/release/names. Times, owners and modes are fixed, so that the same commit always gives the same files.
version: 2
project_name: oncelog
dist: dist/build

git:
  prerelease_suffix: "-" # if a commit has the tags v1.2.3-rc.1 and v1.2.3, it is v1.2.3

snapshot:
  version_template: "{{ incpatch .Version }}-snapshot.{{ slice .FullCommit 0 12 }}"

builds:
  - id: program
    main: ./cmd/oncelog
    env: [CGO_ENABLED=0]
    flags: [-trimpath, -gcflags=all=-dwarf=false, -buildvcs=true]
    ldflags: ["-s -w -X github.com/oncelog/oncelog/cmd/oncelog/internal/cli.Version={{ .Version }}"]
    goos: [linux, darwin, windows]
    goarch: [amd64, arm64]
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - name_template: &name "{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    format_overrides:
      - goos: windows
        formats: [zip]
    builds_info:
      owner: root
      group: root
      mode: 0755
      mtime: "{{ .CommitDate }}"
    files:
      - src: LICENSE
        info: &info
          owner: root
          group: root
          mode: 0644
          mtime: "{{ .CommitDate }}"
      - src: dist/README.md # tools/release/archive-readme.md, whose links lead to the pages of this version
        strip_parent: true
        info: *info
      - src: dist/third-party-licenses.txt
        strip_parent: true
        info: *info

nfpms:
  - formats: [deb, rpm]
    file_name_template: *name
    maintainer: The oncelog maintainers <oncelog@users.noreply.github.com>
    homepage: &home https://github.com/oncelog/oncelog
    description: &what A Kafka-compatible broker that shows what happens to your records
    license: &license Apache-2.0
    section: net
    mtime: "{{ .CommitDate }}"
    contents:
      - src: LICENSE
        dst: /usr/share/doc/oncelog/copyright
        file_info: *info
      - src: dist/third-party-licenses.txt
        dst: /usr/share/doc/oncelog/third-party-licenses.txt
        file_info: *info
    rpm:
      buildhost: localhost

sboms:
  - artifacts: binary
    cmd: cyclonedx-gomod
    args: [bin, -json, -std, -noserial, -notimestamp, -version, "v{{ .Version }}", -output, $document, $artifact]
    documents: ["{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}.cdx.json"]

checksum:
  name_template: checksums.txt

brews:
  - homepage: *home
    description: *what
    license: *license
    repository: &repository
      owner: oncelog
      name: oncelog
    url_template: &url "https://github.com/oncelog/oncelog/releases/download/{{ .Tag }}/{{ .ArtifactName }}"
    extra_install: doc.install "third-party-licenses.txt"
    test: system "#{bin}/oncelog", "version"

scoops:
  - homepage: *home
    description: *what
    license: *license
    repository: *repository
    url_template: *url

# The workflow uploads the files.
release:
  disable: true
changelog:
  disable: true
