#!/usr/bin/env bash
# Checks formatting and runs clang-tidy.
#
#   scripts/lint.sh JOBS [COMMIT]   all sources, or those changed since COMMIT, which are also compiled
#   scripts/lint.sh --analyze JOBS  each source on its own, with the static analyzer (takes hours)
#   scripts/lint.sh --format        reformats all sources in place
#
# clang-tidy spends most of its time in third-party headers, so by default it checks the groups of the
# unity build instead of single files. The analyzer and a few other checks see only the main file of a
# translation unit, and therefore need --analyze.
set -euo pipefail
cd "$(dirname "$0")/.."
patterns=('*.cc' '*.h' '*.proto')

# Prints the sources in the working tree: all of them, or those changed since the given commit.
sources() {
  {
    if [ -n "${1:-}" ]; then
      git diff --name-only "$1" -- "${patterns[@]}"
    else
      git ls-files -- "${patterns[@]}"
    fi
    git ls-files --others --exclude-standard -- "${patterns[@]}"
  } | while read -r file; do [ ! -e "$file" ] || echo "$file"; done
}

configure() {
  cmake --preset "$1" --log-level=WARNING >/dev/null
  cmake --build "build/$1" --target schema_sources >/dev/null
}

case ${1:?usage: lint.sh JOBS [COMMIT]} in
  --format)
    sources | xargs clang-format-22 -i
    exit
    ;;
  --analyze)
    configure clang
    sources | grep -E '^(core|io|sim|server)/.*\.cc$' |
      xargs -P "$2" -n 4 clang-tidy-22 -p build/clang --quiet
    exit
    ;;
esac

jobs=$1
files=$(sources "${2:-}")
if [ -z "$files" ]; then
  echo "lint: no sources changed"
  exit 0
fi
xargs clang-format-22 --dry-run --Werror <<<"$files"

# A unity build hides a missing #include, which breaks `make check`. Compiling every source separately
# is slow, so that is left to the nightly step `headers`.
if [ -n "${2:-}" ]; then
  configure clang
  sed -n '/\.cc$/p' <<<"$files" | xargs -r -P "$jobs" -n 1 clang-check-22 -p build/clang
fi

configure lint
# A header is checked through the sources that include it directly; one of them is enough.
selected=$(while read -r file; do
  case $file in
    *.cc) echo "$file" ;;
    *.h) if [ -e "${file%.h}.cc" ]; then echo "${file%.h}.cc"; else
      git grep -lF "\"$file\"" -- '*.cc' | sed -n 1p || true
    fi ;;
  esac
done <<<"$files")

units=()
while read -r unit; do
  if [[ $unit == */Unity/* && -n $selected ]] && grep -qF "$selected" "$unit"; then units+=("$unit"); fi
done < <(sed -n 's/^ *"file": "\(.*\)",\{0,1\}$/\1/p' build/lint/compile_commands.json)

echo "lint: checking ${#units[@]} groups of sources"
[ ${#units[@]} -gt 0 ] || exit 0
printf '%s\n' "${units[@]}" | xargs -P "$jobs" -n 1 clang-tidy-22 -p build/lint --quiet \
  --config-file=.clang-tidy --checks='-clang-analyzer-*,-bugprone-suspicious-include'
