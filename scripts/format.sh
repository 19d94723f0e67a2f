#!/usr/bin/env bash
# Formats every C file of the repository with .clang-format; with --check it only says which ones
# are not formatted, and fails. It looks at what has changed since it last found nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
format() {
    xargs -r -P "$(nproc)" -n 20 clang-format "$@"
}

if [ "${1:-}" != --check ]; then
    scripts/tree.py .c .h .cc | format -i
    exit
fi
passed=build/.formatted
mkdir -p build
touch "$passed.new"
[ "$passed" -nt .clang-format ] || rm -f "$passed"
scripts/tree.py .c .h .cc | while read -r file; do
    [ "$file" -ot "$passed" ] || echo "$file"
done | format --dry-run -Werror
mv "$passed.new" "$passed"
