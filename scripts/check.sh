#!/usr/bin/env bash
# Implements `make check T=...`: builds the test programs that contain the named cases and runs them.
#
#   scripts/check.sh JOBS [PATTERN | DIRECTORY: PATTERN]      `*` in PATTERN matches anything
set -euo pipefail
cd "$(dirname "$0")/.."
jobs=$1
wanted=${2:-core: *}

# Prints the test names of a directory, joining names that span several lines.
cases_of() {
  find "$1" -name '*_test.cc' -exec cat {} + | tr '\n' ' ' |
    grep -oE 'TEST_CASE\( *"([^"\\]|\\.)*"( *"([^"\\]|\\.)*")*' |
    sed -E 's/^TEST_CASE\( *"//; s/" *"//g; s/"$//; s/\\(.)/\1/g'
}

shopt -s nocasematch
has_cases() {
  local name
  while IFS= read -r name; do
    # shellcheck disable=SC2053 # the right side is a pattern
    [[ $name == $2 ]] && return
  done < <(cases_of "$1")
  return 1
}

directories=(core sim)
if [[ $wanted =~ ^(core|io|sim|server|properties):\ *(.*)$ ]]; then
  directories=("${BASH_REMATCH[1]}")
  wanted=${BASH_REMATCH[2]}
fi
chosen=()
for directory in "${directories[@]}"; do
  if has_cases "$directory" "$wanted"; then chosen+=("$directory"); fi
done
if [ ${#chosen[@]} -eq 0 ]; then
  echo "No test in ${directories[*]} matches '$wanted'. Use T='merge*' to match a prefix, or" \
    "T='server: merge*' to search another directory." >&2
  exit 2
fi

cmake --build build/dev -j "$jobs" --target "${chosen[@]/%/_test}"
for directory in "${chosen[@]}"; do
  "build/dev/bin/${directory}_test" "--test-case=${wanted//,/\\,}"
done
