"""`make deb`: builds the Debian package for the Python that runs this script.

Debian's grpcio is too old for hamgr, so the package holds a virtual environment. debian/prologue says how it is used.
"""

from __future__ import annotations

import argparse
import hashlib
import os
import platform
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import time
import tomllib
import venv
from pathlib import Path
from string import Template

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parent
PROJECT = tomllib.loads((SOURCE / "pyproject.toml").read_text())["project"]
PYTHON = f"python{sysconfig.get_python_version()}"
UNPACKED = "usr/lib/hamgr/unpacked"
MODULES = f"{UNPACKED}/lib/{PYTHON}/site-packages"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--compression", default="xz", choices=("xz", "zstd", "gzip", "none"))
    compression = parser.parse_args().compression
    if sys.base_prefix != "/usr" or not shutil.which("dpkg-deb"):
        sys.exit("make deb needs Debian or Ubuntu, and the system's own Python")
    os.umask(0o022)
    version = f"{PROJECT['version']}-{revision()}"
    with tempfile.TemporaryDirectory(prefix="hamgr-deb-") as work:
        root, tools = Path(work, "root"), Path(work, "tools")
        print(f"Building hamgr {version} for {PYTHON}", flush=True)
        install(root, tools)
        path = {"PYTHONPATH": str(root / MODULES)}
        run(tools / "bin/python", "-B", HERE / "contents.py", root, root / MODULES, env=os.environ | path)
        write_control(root, version)
        run("dpkg-deb", "--root-owner-group", f"-Z{compression}", "--build", root, work)
        print(f"Built {publish(next(Path(work).glob('*.deb'))).relative_to(SOURCE)}")


def run(*command: str | Path, env: dict[str, str] | None = None) -> str:
    done = subprocess.run(command, env=env, stdout=subprocess.PIPE, text=True)
    if done.returncode:
        sys.exit(f"{done.stdout}make deb: this command failed: {' '.join(map(str, command))}")
    return done.stdout.strip()


def revision() -> str:
    """The time of the build, so that apt takes each build as an upgrade."""
    return time.strftime("%Y%m%d.%H%M%S", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH") or time.time())))


def install(root: Path, tools: Path) -> None:
    """Install hamgr with its libraries, so that no path of the build stays in them."""
    home = root / UNPACKED
    venv.create(tools, symlinks=True, with_pip=True)
    venv.create(home, symlinks=True)
    quietly = ("install", "--quiet", "--disable-pip-version-check", "--no-compile")
    run(tools / "bin/python", "-Im", "pip", *quietly, "--requirement", HERE / "requirements.txt")
    run(tools / "bin/python", "-Im", "pip", "--python", home / "bin/python", *quietly, f"{SOURCE}[etcd,web]")
    next((root / MODULES).glob("hamgr-*/direct_url.json")).unlink()
    (home / "pyvenv.cfg").write_text("home = /usr/bin\ninclude-system-site-packages = false\n")
    for directory in ("bin", "include"):
        shutil.rmtree(home / directory)
    (home / "bin").mkdir()
    (home / "bin/python").symlink_to(f"/usr/bin/{PYTHON}")
    for name, entry in PROJECT["scripts"].items():
        module, function = entry.split(":")
        code = f"import sys\nfrom {module} import {function}\nsys.exit({function}())\n"
        write_program(home / "bin" / name, f"#!/{UNPACKED}/bin/python\n{code}")
    # The arbiter can't write bytecode, and hamgrd has no time to compile when it starts.
    run(sys.executable, "-m", "compileall", "-qf", "-j0", "-s", root, "-p", "/", root / MODULES)


def write_program(path: Path, text: str) -> None:
    path.write_text(text)
    path.chmod(0o755)


def write_control(root: Path, version: str) -> None:
    files = sorted(path.relative_to(root) for path in root.rglob("*") if path.is_file() and not path.is_symlink())
    given, control = HERE / "debian", root / "DEBIAN"
    control.mkdir()
    fields = Template((given / "control").read_text()).substitute(
        version=version,
        architecture=run("dpkg", "--print-architecture"),
        maintainer=f"{os.environ.get('DEBFULLNAME', 'Local build')} <{os.environ.get('DEBEMAIL', 'root@localhost')}>",
        size=sum((root / file).stat().st_size // 1024 + 1 for file in files),
        python=PYTHON,
        libc=platform.libc_ver()[1],  # pip chose the wheels for this one
    )
    (control / "control").write_text(fields)
    (control / "conffiles").write_text("".join(f"/{file}\n" for file in files if file.parts[0] == "etc"))
    sums = (f"{hashlib.md5((root / file).read_bytes(), usedforsecurity=False).hexdigest()}  {file}\n" for file in files)
    (control / "md5sums").write_text("".join(sums))
    for script in ("postinst", "prerm", "postrm"):
        write_program(control / script, (given / "prologue").read_text() + (given / script).read_text())


def publish(package: Path) -> Path:
    """dist/hamgr_*.deb must name one file. Earlier builds stay, as a way back."""
    dist = SOURCE / "dist"
    dist.mkdir(exist_ok=True)
    for earlier in list(dist.glob("hamgr_*.deb")):
        (dist / "old").mkdir(exist_ok=True)
        earlier.replace(dist / "old" / earlier.name)
    return Path(shutil.move(package, dist))


if __name__ == "__main__":
    main()
