#!/usr/bin/env bash
# Formats every C file of the repository with .clang-format; with --check it only says which ones
# are not formatted, and fails. It skips the files that have passed as they are (passed.py).
set -euo pipefail
cd "$(dirname "$0")/.."
if [ "${1:-}" = --check ]; then
    scripts/tree.py .c .h .cc | scripts/passed.py .clang-format clang-format --dry-run -Werror
else
    scripts/tree.py .c .h .cc | xargs -r -P "$(nproc)" -n 20 clang-format -i
fi
