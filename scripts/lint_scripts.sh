#!/usr/bin/env bash
# Runs ShellCheck on the shell files, flake8 on the Python files, and mypy on those that are not
# tests. The files in lint_exempt.txt are skipped.
set -euo pipefail
cd "$(dirname "$0")/.."

# select_files EXTENSION INTERPRETER: prints the files that have the extension, or that name the
# interpreter in their first line.
select_files() {
  {
    git grep --untracked -l '' -- "*.$1" || true
    git grep --untracked -InE "^#!.*[/ ]($2)( |$)" | sed -n 's/^\([^:]*\):1:#!.*/\1/p'
  } | sort -u | { grep -vxFf scripts/lint_exempt.txt || true; }
}

status=0
select_files sh 'sh|bash' | xargs -r -d '\n' shellcheck || status=1
python_files=$(select_files py 'python3?')
printf %s "$python_files" | xargs -r -d '\n' flake8 --max-line-length 120 || status=1
# One run per file, because programs in different directories may have the same module name. New code
# may call the exempt modules, which have no annotations.
printf %s "$python_files" | sed -E '/_test\.py$|^server\/system_tests\//d' |
  xargs -r -d '\n' -n 1 mypy --strict --allow-untyped-calls --follow-imports silent \
    --cache-dir build/mypy --no-error-summary || status=1
exit "$status"
