#!/usr/bin/python3
"""What craft prints and how it ends, byte for byte: people's scripts read it.

tests/golden/craft.txt is one long session: lines "$ craft …", each with its output, its complaints
behind "[says] " and its exit code. What differs from run to run is masked. To add commands, write
their lines into the file; CRAFT_GOLDEN=write fills in what they print. Look at the difference:
lines that a release had stay.
"""
import difflib
import os
import re
import shlex
import subprocess

from lib import BIN, ROOT, Cluster, case, main, require_free_space, wait_for

GOLDEN = os.path.join(ROOT, "tests/golden/craft.txt")
MASKS = (  # of the same width where tables have them
    (r"127\.0\.0\.1:\d{5}", "127.0.0.1:PPPPP"),
    (r"PORT \d+", "PORT"),
    (r"craft \d+\.\d+\.\d+( \(commit [\w-]+\))?", "craft VERSION"),
    (r"(?<![\w-])[\w-]{22}(?![\w-])", lambda found: "I" * 22 if re.search(
        r"\d|[A-Z].*[a-z]|[a-z].*[A-Z]", found[0]) else found[0]),
    (r"\b1[6-9]\d{11}\b", "T" * 13),
    (r"\b\d+\.\d s ago", "N.N s ago"),
    (r"\b\d+ % are free", "N % are free"),
    (r'"(seconds|milliseconds)": [\d.]+', r'"\1": N'),
    (r'(coordinator"?:? |\bconsumer[\t ]+|broker )\d(?=[\n,](?! "))', r"\1N"),
)

# They name every command, and commands may come.
LISTS = {"craft", "craft --help", "craft completion bash", "craft completion zsh"}


def is_same(line: str, want: str, got: str) -> bool:
    return set(want.split()) <= set(got.split()) if line in LISTS else want == got


def cleaned(text: str, cluster: Cluster) -> str:
    text = text.replace(cluster.dir, "DIR")
    for pattern, mask in MASKS:
        text = re.sub(pattern, mask, text)
    return text


def printed(line: str, cluster: Cluster) -> str:
    """What the command of the line prints, as the golden file has it."""
    names = {"{B}": cluster.address("broker-1"), "{C}": cluster.address("controller-1"),
             "{D}": cluster.dir}
    words = shlex.split(line)
    for name, value in names.items():
        words = [word.replace(name, value) for word in words]
    text = None
    if "<<<" in words:
        at = words.index("<<<")
        text = words[at + 1].replace("\\n", "\n")
        words = words[:at]
    try:
        run = subprocess.run([f"{BIN}/{words[0]}", *words[1:]], input=text or "", text=True,
                             capture_output=True, timeout=30)
    except subprocess.TimeoutExpired:
        return "[does not end]\n"
    says = "".join(f"[says] {said}\n" for said in run.stderr.splitlines())
    return cleaned(run.stdout + says, cluster) + f"[exit {run.returncode}]\n"


def session(text: str) -> list[tuple[str, str]]:
    """(command, what it printed), in order."""
    parts = re.split(r"^\$ (craft.*)\n", text, flags=re.M)[1:]
    return [(line, want.rstrip("\n") + "\n") for line, want in zip(parts[::2], parts[1::2])]


@case
def output_is_that_of_the_release(cluster):
    wait_for(lambda: len(cluster.unfenced()) == 2, 30, "both brokers serve")
    with open(GOLDEN, encoding="utf-8") as file:
        steps = session(file.read())
    assert len(steps) > 100
    found = [(line, printed(line, cluster)) for line, _ in steps]
    if os.environ.get("CRAFT_GOLDEN") == "write":
        with open(GOLDEN, "w", encoding="utf-8") as file:
            file.write("\n".join(f"$ {line}\n{text}" for line, text in found))
        return
    wrong = [f"$ {line}\n" + "".join(difflib.unified_diff(
        want.splitlines(True), got.splitlines(True), "released", "now", n=1))
        for (line, want), (_, got) in zip(steps, found) if not is_same(line, want, got)]
    assert not wrong, f"{len(wrong)} commands print something else:\n" + "\n".join(wrong)


require_free_space()
main(controllers=1, brokers=2)
