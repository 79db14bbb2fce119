import sysconfig
from pathlib import Path

import pytest

from hatch_build import BinaryHook


@pytest.mark.parametrize(
    ("platform", "tag"),
    [
        ("macosx-15.6-arm64", "macosx_15_0_arm64"),
        ("macosx-26.0.1-arm64", "macosx_26_0_arm64"),
        ("macosx-14-arm64", "macosx_14_0_arm64"),
        ("macosx-11.7-x86_64", "macosx_11_0_x86_64"),
        ("macosx-10.13-universal2", "macosx_10_13_universal2"),
        ("linux-x86_64", "linux_x86_64"),
        ("win-amd64", "win_amd64"),
    ],
)
def test_tag_of_a_wheel_from_a_clone(monkeypatch, platform, tag):
    monkeypatch.delenv("ONCELOG_BINARY", raising=False)
    monkeypatch.setattr(sysconfig, "get_platform", lambda: platform)
    monkeypatch.setattr(BinaryHook, "_build", lambda *_: Path("oncelog"))
    build_data = {"force_include": {}}
    BinaryHook(".", {}, None, None, "dist", "wheel").initialize("standard", build_data)
    assert build_data["tag"] == f"py3-none-{tag}"
