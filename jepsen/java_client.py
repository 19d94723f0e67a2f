"""Builds and starts jepsen/java, the clients in Java, with the jars of scripts/kafka-tool.sh."""
import glob
import os
import subprocess

from drivers.kafka import JVM, fetch
from paths import HERE, PROGRAMS

CLASSES = os.path.join(PROGRAMS, "java")
CLASS_PATH = os.path.join(CLASSES, "class-path")  # a file; it is written last


def build() -> None:
    """It may need a network, so it is called before the test has its own."""
    sources = glob.glob(os.path.join(HERE, "java", "*.java"))
    jars = fetch()
    path = f"{CLASSES}:{os.path.dirname(jars)}:{jars}/*"  # the second has the settings of log4j
    if os.path.exists(CLASS_PATH) and class_path() == path and \
            os.path.getmtime(CLASS_PATH) > max(map(os.path.getmtime, sources)):
        return
    os.makedirs(CLASSES, exist_ok=True)
    if subprocess.run(["javac", "-proc:none", "-cp", path, "-d", CLASSES, *sources]).returncode:
        raise SystemExit("the Java client cannot be compiled")
    with open(CLASS_PATH, "w", encoding="utf-8") as file:
        file.write(path)


def class_path() -> str:
    with open(CLASS_PATH, encoding="utf-8") as file:
        return file.read()


def command(main_class: str = "JepsenClient") -> list[str]:
    return ["java", "-Xmx512m", *JVM, "-cp", class_path(), main_class]
