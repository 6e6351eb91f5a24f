#!/usr/bin/env bash
# Builds targets of a configured preset. Estimates the duration of a first release build, and reports
# the elapsed time, because a single step can take more than a minute.
#
#   scripts/build.sh PRESET JOBS [TARGET...]      the default is all targets
set -euo pipefail
cd "$(dirname "$0")/.."
preset=$1
jobs=$2
shift 2

estimate=
if [ "$preset" = release ] && [ ! -e build/release/libvordb_core.a ]; then
  # CPU minutes on a 2.4 GHz EPYC. A slow or shared machine takes up to twice as long.
  case ${1:-all} in
    all) cpu_minutes=26 ;;
    vordb) cpu_minutes=12 ;;
    *) cpu_minutes=18 ;;
  esac
  minutes=$(((cpu_minutes + jobs - 1) / jobs))
  [ "$minutes" -ge 4 ] || minutes=4 # the longest step
  estimate="about $minutes to $((2 * minutes)) minutes"
  echo "The first build takes $estimate with JOBS=$jobs. Later builds compile only the changes."
fi

# The reporter ends when its input is closed, which happens however this script ends.
report_elapsed_time() {
  until read -r -t 30 || [ $? -le 128 ]; do
    printf '\nStill building: %d min %02d s%s\n' $((SECONDS / 60)) $((SECONDS % 60)) "${estimate:+ (estimate: $estimate)}"
  done
}
exec 3> >(report_elapsed_time)
cmake --build "build/$preset" -j "$jobs" ${1:+--target "$@"} 3>&-
