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


def plain_certificate(path: str, subject: str, issuer: str | None = None, *words: str,
                      rsa: int = 0) -> str:
    """Writes a new key and a certificate without key identifiers, as `openssl x509 -req` of 3.0
    makes it. `issuer` is such a file, and `words` go to that command."""
    key = [f"rsa:{rsa}"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    signing = subprocess.run(
        ["openssl", "req", "-new", "-utf8", "-subj", f"/CN={subject}", "-newkey", *key, "-noenc",
         "-keyout", path], check=True, capture_output=True)
    extensions = install(path + ".ext", "subjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n",
                         "" if issuer else "basicConstraints=CA:TRUE\n")
    signed = subprocess.run(
        ["openssl", "x509", "-req", "-extfile", extensions, "-CA" if issuer else "-key",
         issuer or path, *words], input=signing.stdout, check=True, capture_output=True)
    return install(path, Path(path).read_text(), signed.stdout.decode())


def install(path: str, *pems: str) -> str:
    """Replaces a store in one step."""
    Path(path + ".new").write_text("".join(pems))
    Path(path + ".new").replace(path)
    return path


def install_keystore(folder: str, subject: str, *pems: str) -> str:
    return install(f"{folder}/keystore.pem", Path(folder, f"{subject}.key").read_text(), *pems)
