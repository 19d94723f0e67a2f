#!/usr/bin/python3
"""Prints the compilation database of a variant, for clangd and other editors' tools.

    scripts/compile_commands.py VARIANT
"""
import json
import shlex
import sys

from tree import ROOT, make_values


def main() -> None:
    make = make_values("CC", "WARN", "ALL_CFLAGS", "SOURCES", "DECODER_SOURCES", V=sys.argv[1])
    flags = [flag for flag in shlex.split(make["ALL_CFLAGS"]) if not flag.startswith("-M")]
    c_flags = [*make["WARN"].split(), *flags]
    cxx_flags = ["-std=gnu++17", *(flag for flag in flags if not flag.startswith("-std="))]
    entries = [{"directory": ROOT, "file": path,
                "arguments": [make["CC"], *(c_flags if path.endswith(".c") else cxx_flags),
                              "-c", path]}
               for path in sorted({*make["SOURCES"].split(), *make["DECODER_SOURCES"].split()})]
    print(json.dumps(entries, indent=1))


if __name__ == "__main__":
    main()
