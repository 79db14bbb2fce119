# shellcheck shell=bash
# fetch.sh: functions for scripts that fetch what they need from package registries. Source it.

# retry COMMAND... runs a command up to four times, with pauses of a minute in all, because a registry can fail for a moment.
# It prints only the output of the last attempt, and only if that fails too.
retry() {
  local pause output
  for pause in 0 5 15 40; do
    sleep $pause
    if output=$("$@" 2>&1); then
      return 0
    fi
  done
  printf '%s\nfailed four times: %s\n' "$output" "$*" >&2
  return 1
}

# need_program PROGRAM PACKAGE fails unless the program is installed. For root, it first installs the Debian package if necessary.
need_program() {
  if ! type -P "$1" >/dev/null && test "$(id -u)" = 0 && type -P apt-get >/dev/null; then
    echo "installing $2"
    retry apt_install "$2" || return
  fi
  if ! type -P "$1" >/dev/null; then
    echo "$1 is missing: apt-get install $2" >&2
    return 1
  fi
}

# apt_install PACKAGE installs a Debian package. It updates the lists of packages only if that fails.
apt_install() {
  local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -q -y -o Acquire::http::Timeout=15 --no-install-recommends)
  "${apt[@]}" install "$1" || { "${apt[@]}" update && "${apt[@]}" install "$1"; }
}
