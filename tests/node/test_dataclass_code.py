"""The compiled methods of dataclasses, kept between starts."""

from __future__ import annotations

import dataclasses

import pytest

from stator_node import dataclass_code
from stator_node.dataclass_code import CodeCache


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Defines a class as a start would, uses it, and gives the number of texts it compiled."""

    def run(name="size", default=1, path=tmp_path / "methods"):
        cache, compiled = CodeCache(str(path)), []

        def counting(*given, **options):
            compiled.append(given)
            return compile(*given, **options)

        with monkeypatch.context() as patch:
            patch.setattr(dataclass_code, "compile", counting, raising=False)
            patch.setattr(dataclasses, "exec", cache.execute, raising=False)
            made = dataclasses.make_dataclass("Made", [(name, int, default)], frozen=True)
        cache.save()
        assert repr(made()) == f"Made({name}={default})" and made() == made(default) != made(-1)
        with pytest.raises(dataclasses.FrozenInstanceError):
            setattr(made(), name, 2)
        return len(compiled)

    return run


def test_a_second_start_compiles_nothing_and_a_changed_class_is_never_stale(start):
    assert start() > 0
    assert start() == start(default=7) == 0
    assert start(name="other") > 0
    assert start() == start(name="other") == 0


@pytest.mark.parametrize("damage", [lambda it: it[:-9], lambda it: b"x" + it[1:], lambda _: b""])
def test_a_damaged_file_is_written_again(start, tmp_path, damage):
    start()
    (file,) = tmp_path.iterdir()
    file.write_bytes(damage(file.read_bytes()))
    assert start() > 0
    assert start() == 0


def test_a_place_that_cannot_be_written_only_costs_time(start, tmp_path):
    assert start(path=tmp_path / "absent" / "methods") > 0
    assert list(tmp_path.iterdir()) == []
