#!/usr/bin/env bash
# Formats every C file of the repository with .clang-format; with --check it only says which ones
# are not formatted, and fails. It skips the files that have passed as they are (passed.py).
set -euo pipefail
cd "$(dirname "$0")/.."
check() {
    scripts/tree.py .c .h .cc | scripts/passed.py .clang-format clang-format --dry-run -Werror
}
if [ "${1:-}" = --check ]; then
    check
elif ! findings=$(check 2>&1); then
    sed -n 's/:[0-9]*:[0-9]*: error: code should be clang-formatted.*//p' <<< "$findings" |
        sort -u | xargs -r clang-format -i
    check
fi
