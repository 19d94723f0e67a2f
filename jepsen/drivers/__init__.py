"""How a cluster is started and asked: a file for each kind (driver.py is the interface)."""
import importlib.util
import os

from drivers.driver import Driver


def load(name: str) -> type[Driver]:
    """The class Cluster of a driver: of a file here, or of one with a path."""
    path = name if name.endswith(".py") else os.path.join(os.path.dirname(__file__), name + ".py")
    spec = importlib.util.spec_from_file_location(os.path.basename(path)[:-3], path)
    if spec is None or spec.loader is None or not os.path.exists(path):
        raise SystemExit(f"there is no driver {path}")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    found: type[Driver] = module.Cluster
    return found
