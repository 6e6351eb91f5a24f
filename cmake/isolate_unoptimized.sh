#!/bin/sh
# A compiler launcher for the sources that a release build does not optimize (cmake/targets.cmake).
#
#   cmake/isolate_unoptimized.sh COMPILER ARGUMENT...
#
# An unoptimized object has its own copy of every inline function that it calls, such as
# std::string::append, and the linker keeps one arbitrary copy for the whole program. To keep the slow
# copies out of the request path and out of RocksDB, this script renames them. It also renames the
# vtables that point to them, but no variables, which must stay unique.
set -eu
"$@"

while [ "$1" != -o ]; do shift; done
object=$2
case $object in *.o) ;; *) exit 0 ;; esac # a precompiled header

# Constructors and destructors are deduplicated by an untyped symbol that contains C5 or D5.
readelf --syms --wide "$object" | awk '
  $7 != "UND" && (($5 == "WEAK" && ($4 == "FUNC" || $8 ~ /^_ZTV/)) ||
                  ($4 == "NOTYPE" && $8 ~ /^_Z.*[CD]5/)) { print $8, $8 ".unoptimized" }
' >"$object.symbols"
[ ! -s "$object.symbols" ] || objcopy --redefine-syms="$object.symbols" "$object"
rm "$object.symbols"
