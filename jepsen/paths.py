"""Where programs and results are: in a source tree, or installed by the package craft-jepsen."""
import os

HERE = os.path.dirname(os.path.realpath(__file__))
ROOT = os.path.dirname(HERE)  # of the source tree
INSTALLED = os.path.isdir(os.path.join(HERE, "programs"))  # in PREFIX/lib/craft-jepsen

if INSTALLED:
    COMMAND = "craft-jepsen"
    BIN = os.path.join(os.path.dirname(ROOT), "bin")
    KAFKA_NAMES = os.path.join(ROOT, "craft/bin")
    PROGRAMS = os.path.join(HERE, "programs")
    RESULTS = "jepsen-results"
else:
    COMMAND = "jepsen/run"
    BIN = KAFKA_NAMES = os.path.join(ROOT, "build/opt/bin")
    PROGRAMS = os.path.join(ROOT, "build/opt/jepsen")
    RESULTS = os.path.join(ROOT, "build/jepsen")
