"""Reads a template, or a file that belongs to one, up to a limit of bytes."""

from __future__ import annotations

import os
from typing import Final

from stator_core.features.templates.template import FileMissing
from stator_core.located import FileRefused, Place
from stator_node.documents import text_of

FILE_BYTES_MAX: Final = 4 << 20  # CloudFormation takes 1 MB; a model has its items besides.


def read_bytes(file: str, bytes_max: int = FILE_BYTES_MAX) -> bytes:
    """Read a file of at most `bytes_max` bytes. Raises FileRefused."""
    try:
        with open(file, "rb") as opened:
            data = opened.read(bytes_max + 1)
    except FileNotFoundError:
        raise FileMissing(Place(file), "there is no such file") from None
    except (OSError, ValueError) as error:
        why = getattr(error, "strerror", error)
        raise FileRefused(Place(file), f"cannot be read: {why}") from None
    if len(data) > bytes_max:
        raise FileRefused(Place(file), f"is larger than {bytes_max >> 20} MiB")
    return data


def read_text(file: str, bytes_max: int = FILE_BYTES_MAX) -> str:
    """Read a file that the user has not named, such as `.env`. Raises FileRefused.

    A directory counts as missing, because virtual environments are often named `.env`. A pipe is
    refused, because reading it could wait for ever.
    """
    if os.path.isdir(file) or not os.path.exists(file):
        raise FileMissing(Place(file), "there is no such file")
    if not os.path.isfile(file):
        raise FileRefused(Place(file), "is not a regular file")
    return text_of(read_bytes(file, bytes_max), file)
