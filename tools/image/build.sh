#!/bin/bash
# build.sh [VERSION]: builds the container image for amd64 and arm64, from nothing but the static binary, Debian's
# bash-static and busybox-static, and the folder root. Needs go, docker, and Debian or Ubuntu, whose apt-get fetches the packages without
# installing them. On Ubuntu it also needs the package debian-archive-keyring.
# Tags: VERSION-amd64 and VERSION-arm64, which publish.sh joins into one. For this machine's architecture also VERSION, latest, and 8.0.0 for Testcontainers:
# they take the tag for the version of Confluent's image, and start older ones with ZooKeeper.
# Environment: BINARIES is a folder with programs that are already built, such as linux-amd64/oncelog.
set -euo pipefail
# This comes first, because macOS has bash 3.2, which fails at the next command.
if ! command -v apt-get >/dev/null || ! command -v dpkg-deb >/dev/null; then
  echo 'The image can be built only on Debian or Ubuntu, because that needs apt-get and dpkg-deb. Run make image on such a system.' >&2
  exit 1
fi
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
. tools/release/names
version=${1:-snapshot}
archs=${ARCHS:-amd64 arm64} # this machine's must be among them
revision=$(git rev-parse HEAD)
created=$(TZ=UTC0 git log -1 --format=%cd --date=format-local:%Y-%m-%dT%H:%M:%SZ)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog-image
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

licenses() { # DEBS UNPACKED: prints the licenses of bash and BusyBox, and where their source code is
  local name release
  printf '\n===== The source code of bash, BusyBox and their libraries\n\n'
  for name in bash-static busybox-static; do
    # shellcheck disable=SC2016 # dpkg-deb expands these
    dpkg-deb --show --showformat '${source:Package} ${source:Version},${Built-Using}\n' "$1/$name"_*.deb
  done | tr , '\n' | tr -d '(=)' | while read -r name release; do
    test -z "$name" || echo "https://snapshot.debian.org/package/$name/$release/"
  done | sort -u
  for name in bash-static busybox-static libc6 libtinfo6; do
    printf '\n===== %s: copyright\n\n' "$name"
    cat "$2/usr/share/doc/$name/copyright"
  done
  for name in GPL-2 GPL-3 LGPL-2.1; do
    printf '\n===== %s\n\n' "$name"
    cat "$2/usr/share/common-licenses/$name"
  done
}

packages() { # ARCH: the folder with the unpacked packages, fetched once
  local arch=$1 to=$cache/$1 state=$cache/apt-$1
  if [ ! -e "$to/licenses.txt" ]; then
    rm -rf "$to" "$state/debs"
    mkdir -p "$to" "$state/lists/partial" "$state/archives/partial" "$state/debs"
    touch "$state/status"
    local apt=(apt-get -qq -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "Dir::State::Lists=$state/lists"
      -o "Dir::State::status=$state/status" -o "Dir::Cache=$state" -o APT::Sandbox::User=root)
    if ! grep -qx ID=debian /etc/os-release; then # Ubuntu's sources have no packages for arm64
      echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian bookworm main" >"$state/sources.list"
      apt+=(-o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=-)
    fi
    "${apt[@]}" update >&2
    # The last three only supply licenses: those of the libraries in the static programs, and the texts of the GPL.
    (cd "$state/debs" && "${apt[@]}" download {bash-static,busybox-static,libc6,libtinfo6,base-files}":$arch" >&2)
    for deb in "$state"/debs/*.deb; do dpkg-deb -x "$deb" "$to"; done
    licenses "$state/debs" "$to" >"$scratch/licenses.txt"
    mv "$scratch/licenses.txt" "$to"
  fi
  echo "$to"
}

root() { # ARCH: writes root.tar
  local arch=$1 from root=$scratch/$1/root tar=$scratch/$1/root.tar
  from=$(packages "$arch")
  mkdir -p "$root"/{bin,tmp,home/appuser,mnt/shared/config,usr/local/bin,usr/share/doc/oncelog,var/lib/kafka/data}
  # A new volume gets the owner of its mount point, so the data directories of other images must exist.
  mkdir -p "$root"/{bitnami/kafka/data,kafka/data,tmp/kafka-logs,tmp/kraft-combined-logs}
  cp -a tools/image/root/. "$root"
  cp "$from/bin/bash-static" "$root/bin/bash"
  cp "$from/bin/busybox" "$root/bin/busybox"
  cp LICENSE "$root/usr/share/doc/oncelog"
  cat "$scratch/modules.txt" "$from/licenses.txt" >"$root/usr/share/doc/oncelog/third-party-licenses.txt"
  ln -s bash "$root/bin/sh"
  while read -r applet; do # a name that the folder root has stays its own
    [ -e "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"
  done <"$cache/applets"
  ln -s ../../kafka/docker/run "$root/etc/confluent/docker/run"
  ln -s ../../kafka/docker/run "$root/etc/confluent/docker/launch"
  # Compose files call Kafka's scripts by their names, and by their paths in the images of Confluent, Apache and Bitnami.
  mkdir -p "$root"/{usr/bin,opt/kafka/bin,opt/bitnami/kafka/bin}
  ln -s /usr/sbin/kafka-topics "$root/usr/bin/cub"
  ln -s ../../bin/busybox "$root/usr/bin/env" # for scripts that begin with #!/usr/bin/env
  for tool in kafka-{topics,broker-api-versions,cluster,configs,acls,consumer-groups,console-producer,console-consumer} zookeeper-shell \
    kafka-{metadata-quorum,features,log-dirs,get-offsets,delete-records,leader-election,reassign-partitions,transactions,run-class}; do
    for link in {bin,usr/bin}/$tool {usr/bin,opt/kafka/bin,opt/bitnami/kafka/bin}/$tool.sh; do ln -s /usr/sbin/kafka-topics "$root/$link"; done
  done
  if [ -n "${BINARIES-}" ]; then
    cp "$BINARIES/linux-$arch/oncelog" "$root/usr/local/bin"
  else
    GOARCH=$arch GOOS=linux CGO_ENABLED=0 go build -buildvcs=true -trimpath -gcflags=all=-dwarf=false -ldflags="-s -w" \
      -o "$root/usr/local/bin/oncelog" ./cmd/oncelog
  fi
  local as=(--sort=name --mtime="$created" --numeric-owner --group=0 -C "$root")
  # Scripts of Testcontainers change files in the folders of Confluent's and Apache's scripts, as the user of the image.
  local own=(etc/confluent/docker home/appuser opt/kafka var/lib/kafka bitnami kafka tmp/kafka-logs tmp/kraft-combined-logs)
  chmod -R go-w "$root"; chmod -R g+w "${own[@]/#/$root/}"; chmod 1777 "$root/tmp"
  tar -cf "$tar" "${as[@]}" --owner=0 "${own[@]/#/--exclude=./}" .
  tar -rf "$tar" "${as[@]}" --owner=1000 "${own[@]}"
}

packages "$(go env GOARCH)" >/dev/null
"$cache/$(go env GOARCH)/bin/busybox" --list >"$cache/applets"
tools/release/licenses.sh collect >"$scratch/modules.txt"
for arch in $archs; do
  root "$arch"
  tools/release/licenses.sh check "$scratch/$arch/root.tar" # the only layer of the image
  rm -rf "$scratch/$arch/root"
  cp tools/image/Dockerfile "$scratch/$arch"
  docker build -q --platform "linux/$arch" --build-arg "REPOSITORY=$repository" --build-arg "VERSION=$version" --build-arg "REVISION=$revision" \
    --build-arg "CREATED=$created" -t "$image:$version-$arch" "$scratch/$arch" >/dev/null
done
for tag in "$version" 8.0.0 latest; do docker tag "$image:$version-$(go env GOARCH)" "$image:$tag"; done
docker images "$image"
