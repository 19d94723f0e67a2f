"""Certificates with a chosen lifetime."""
import subprocess
from pathlib import Path


def issue(folder: str, subject: str, days: int, issuer: str | None = None) -> str:
    """Returns the certificate as PEM. A subject keeps its key, which is `folder`/`subject`.key."""
    key = f"{subject}.key"
    words = ["-key", key] if Path(folder, key).exists() else [
        "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", key]
    if issuer:
        words += ["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key"]
    subprocess.run(["openssl", "req", "-x509", "-subj", f"/CN={subject}", "-days", str(days),
                    "-addext", "subjectAltName=IP:127.0.0.1", "-out", f"{subject}.crt", *words],
                   cwd=folder, check=True, capture_output=True)
    return Path(folder, f"{subject}.crt").read_text()


def install(path: str, *pems: str) -> str:
    """Replaces a store in one step."""
    Path(path + ".new").write_text("".join(pems))
    Path(path + ".new").replace(path)
    return path


def install_keystore(folder: str, subject: str, *pems: str) -> str:
    return install(f"{folder}/keystore.pem", Path(folder, f"{subject}.key").read_text(), *pems)
