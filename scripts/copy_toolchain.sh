#!/usr/bin/env bash
# Copies programs of this machine's toolchain into the root of a minimal Debian system, whose own
# packages are too old. Needs root.
#
#   scripts/copy_toolchain.sh ROOT {g++|cmake}...
set -euo pipefail
root=${1:?usage: copy_toolchain.sh ROOT PROGRAM...}
shift

# copy PREFIX COMMAND...: the commands may be links or wrappers outside PREFIX.
copy() {
  local prefix command
  prefix=$(realpath "$1")
  shift
  if [ "$prefix" = /usr ]; then
    echo "copy_toolchain: $1 is installed in /usr, so it cannot be copied; put one from another prefix on the PATH" >&2
    exit 2
  fi
  cp -a --parents "$prefix" "$root"
  for command in "$@"; do
    command=$(command -v "$command")
    cp -a --parents "$command" "$root"
    [ "$(dirname "$command")" = /usr/local/bin ] || ln -sf "$command" "$root/usr/local/bin"
  done
}

for program in "$@"; do
  case $program in
    g++)
      copy "$(dirname "$(g++ -print-libgcc-file-name)")/../../../.." g++
      dirname "$(realpath "$(g++ -print-file-name=libstdc++.so.6)")" >"$root/etc/ld.so.conf.d/000-gcc.conf"
      chroot "$root" /sbin/ldconfig
      ;;
    cmake) copy "$(dirname "$(realpath "$(command -v cmake)")")/.." cmake ctest cpack ;;
    *)
      echo "copy_toolchain: unknown program '$program'; use g++ or cmake" >&2
      exit 2
      ;;
  esac
done
