#!/usr/bin/env bash
# Installs the missing packages of the given groups in debian_packages.txt. Needs root or sudo only if
# a package is missing. Fails if a group needs a newer GCC, CMake or Node.js than the one on the PATH.
#
#   scripts/install_deps.sh GROUP...
set -euo pipefail

# require_version NAME MINIMUM PROGRAM OPTION: the first number that the command prints is the version.
require_version() {
  local found
  found=$("$3" "$4" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | sed -n 1p || true)
  printf '%s\n' "$2" "${found:-0}" | sort --version-sort --check=quiet && return
  echo "VorDB needs $1 $2 or later, but the PATH has ${found:+$3 }${found:-no $3}." \
    "See \"Toolchain\" in docs/operations/install.md." >&2
  exit 1
}
for group in "$@"; do
  case $group in
    server)
      require_version GCC 16 g++ -dumpfullversion
      require_version CMake 4.4 cmake --version
      ;;
    redis-clients) require_version Node.js 26 node --version ;;
  esac
done

# On other systems, CMake lists the missing libraries.
command -v apt-get >/dev/null && command -v dpkg-query >/dev/null || exit 0

wanted=()
for group in "${@:?usage: install_deps.sh GROUP...}"; do
  mapfile -t packages < <(sed -n "/^\[$group\]$/,/^$/{/^[a-z]/p}" "$(dirname "$0")/debian_packages.txt")
  if [ ${#packages[@]} -eq 0 ]; then
    echo "install_deps: unknown group '$group'; see scripts/debian_packages.txt" >&2
    exit 2
  fi
  wanted+=("${packages[@]}")
done

# dpkg-query fails if a package is unknown, but still lists the others.
installed=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' "${wanted[@]}" 2>/dev/null || true)
missing=()
for package in "${wanted[@]}"; do
  grep -qxF "$package installed" <<<"$installed" || missing+=("$package")
done
[ ${#missing[@]} -gt 0 ] || exit 0

as_root=()
if [ "$(id -u)" -ne 0 ]; then
  if ! command -v sudo >/dev/null; then
    echo "Packages are missing and sudo is not available. As root, run:" >&2
    echo "  apt-get install --no-install-recommends ${missing[*]}" >&2
    exit 1
  fi
  as_root=(sudo)
fi
install() {
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq \
    --no-install-recommends -o DPkg::Lock::Timeout=300 "${missing[@]}"
}
echo "Installing: ${missing[*]}"
# The first attempt fails if the package lists are empty or out of date.
install || { "${as_root[@]}" apt-get update -qq; install; } || {
  echo "install_deps: cannot install ${missing[*]}. If this system does not provide them, use a" >&2
  echo "container; see \"Toolchain\" in docs/operations/install.md." >&2
  exit 1
}
