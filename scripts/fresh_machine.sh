#!/usr/bin/env bash
# Runs a command in a clone of the last commit on a minimal Debian system, to detect undeclared
# dependencies. Needs root.
#
#   [SUITE=trixie] scripts/fresh_machine.sh DIRECTORY COMMAND
#
# DIRECTORY (3 GB) is deleted and recreated as the root of that system, with only git, make, and this
# machine's GCC and CMake added. SUITE defaults to bookworm (Debian 12).
set -euo pipefail
root=$1 command=$2 suite=${SUITE:-bookworm}
if [ "$(id -u)" -ne 0 ]; then
  echo "fresh_machine: debootstrap and chroot need root; run this script with sudo" >&2
  exit 2
fi
command -v debootstrap >/dev/null || apt-get install -y -qq debootstrap >/dev/null
# Private mount and PID namespaces leave nothing behind, so deleting DIRECTORY can never delete the
# host's devices.
if [ "${3:-}" != --inside ]; then
  exec unshare --mount --pid --fork --kill-child "$0" "$root" "$command" --inside
fi
rm -rf "$root"
mkdir -p "$root"
# Use the host's package mirror.
mirror=$(sed -n 's/^URIs: //p' /etc/apt/sources.list.d/debian.sources | head -1)
debootstrap --variant=minbase "$suite" "$root" "$mirror" >"$root.log"
rm -f "$root/etc/apt/sources.list"
sed -E "s/bookworm|trixie/$suite/g" /etc/apt/sources.list.d/debian.sources \
  >"$root/etc/apt/sources.list.d/debian.sources"
cp -r /etc/apt/apt.conf.d "$root/etc/apt/"
cp /etc/resolv.conf /etc/hosts "$root/etc/"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev" # with /dev/pts, for the tests that need a terminal

within() {
  chroot "$root" /usr/bin/env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -ec "$1"
}
within 'apt-get update -qq && apt-get install -y -qq git make' >>"$root.log" 2>&1
"$(dirname "$0")/copy_toolchain.sh" "$root" g++ cmake
git clone --quiet "$(dirname "$0")/.." "$root/root/vordb"
within "cd /root/vordb; $command"
