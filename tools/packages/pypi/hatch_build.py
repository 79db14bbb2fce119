"""Puts the program of one platform into the wheel, and names the platform in its tag."""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


def _local_platform() -> str:
    """Return the platform tag of this machine. From macOS 11 on, installers accept only the minor version 0."""
    platform = sysconfig.get_platform()
    macos = re.fullmatch(r"macosx-(\d+)[\d.]*-(.+)", platform)
    if macos and int(macos[1]) >= 11:
        platform = f"macosx-{macos[1]}.0-{macos[2]}"
    return platform.replace("-", "_").replace(".", "_")


class BinaryHook(BuildHookInterface[Any]):
    """ONCELOG_BINARY is a built program, and ONCELOG_PLATFORM its platform tag. Without them, Go builds the program."""

    # pip runs this file before it checks the version of Python. Without quotes, a TypeError would hide its message.
    _built: "tempfile.TemporaryDirectory[str] | None" = None  # noqa: UP037

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Add the program."""
        if version == "editable":
            raise RuntimeError("oncelog contains a compiled program, so it cannot be editable: install it without -e")
        if "ONCELOG_BINARY" in os.environ:
            binary, platform = Path(os.environ["ONCELOG_BINARY"]), os.environ["ONCELOG_PLATFORM"]
        else:
            binary, platform = self._build(build_data), _local_platform()
        build_data["pure_python"] = False
        build_data["tag"] = f"py3-none-{platform}"
        build_data["force_include"] |= {str(binary): f"oncelog/{binary.name}"}

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:  # noqa: ARG002
        """Remove the program that Go has built."""
        if self._built:
            self._built.cleanup()

    def _build(self, build_data: dict[str, Any]) -> Path:
        """Build the program for this machine from the clone that contains this file, and add its licenses."""
        clone = Path(self.root, "..", "..", "..").resolve()
        if not (clone / "cmd" / "oncelog").is_dir():
            raise RuntimeError(f"{self.root} must be tools/packages/pypi in a whole clone of oncelog")
        go = shutil.which("go")
        if go is None:
            raise RuntimeError("to install oncelog from its source, install Go (https://go.dev/dl) and put it in PATH")
        self._built = tempfile.TemporaryDirectory()
        binary = Path(self._built.name, "oncelog.exe" if sys.platform == "win32" else "oncelog")
        environment = os.environ | {"CGO_ENABLED": "0", "GOOS": "", "GOARCH": "", "GOWORK": "off"}
        flags = ["-trimpath", "-gcflags=all=-dwarf=false"]  # those of make build, whose packages Go then reuses
        command = [go, "build", *flags, "-ldflags=-s -w", "-o", str(binary), "./cmd/oncelog"]
        subprocess.run(command, cwd=clone, env=environment, check=True)
        licenses = binary.with_name("third-party-licenses.txt")
        collect = [go, "run", *flags, "tools/release/licenses/collect/main.go"]
        licenses.write_bytes(subprocess.check_output(collect, cwd=clone, env=environment))
        build_data["extra_metadata"] |= {str(file): file.name for file in (clone / "LICENSE", licenses)}
        return binary
