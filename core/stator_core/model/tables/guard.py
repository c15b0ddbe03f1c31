"""The mark of a table in which a policy keeps some callers from some items or attributes.

Its items are not compressed between processes, because a compressed length shows what one caller's
item has in common with another's. The mark is `Table.has_guard`, and stays for good.
Dead letters are guarded without a mark: they copy the items of tables that may be guarded, or gone.
"""

from __future__ import annotations

from typing import Final

GUARDED: Final = "Guarded"  # the fact by which Regions tell each other
DEAD_LETTERS_SUFFIX: Final = ".dead-letters"
