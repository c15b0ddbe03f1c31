"""How large things can become inside Stator, derived from DynamoDB's limits in `limits.py`.

DynamoDB limits items by its own measure. Stator stores and sends their JSON, which can be far
longer: the number `1E-130` counts as two bytes and is written out with 132 characters. Every limit
that refuses stored bytes must come from this module, so that it admits whatever the API accepts.
A limit that merely ends a batch may be smaller, provided that the batch always takes one entry.
"""

from __future__ import annotations

from typing import Final

from stator_core import limits

MIB: Final = 1 << 20

# The worst case is `1.1E-130` in a number set: "0.", 131 decimals, two quotes and a comma, for two
# bytes. A control character takes 6 bytes for one, and a list's `{"SS":[""]},` takes 12.
JSON_BYTES_PER_BYTE_MAX: Final = (len('"0.",') - limits.NUMBER_EXPONENT_MIN + 1) // 2
# The keys and headers that accompany one item.
ENVELOPE_BYTES_MAX: Final = 64 * (limits.HASH_KEY_BYTES_MAX + limits.RANGE_KEY_BYTES_MAX)

# An item together with its entries in local indexes, because DynamoDB's 400 KB covers both.
STORED_ITEM_BYTES_MAX: Final = (
    JSON_BYTES_PER_BYTE_MAX * limits.ITEM_SIZE_BYTES_MAX + ENVELOPE_BYTES_MAX
)
# Strings, objects, lists and commas in the JSON. `{"SS":[""]},` has five, and counts one byte.
ITEM_TOKENS_MAX: Final = 5 * limits.ITEM_SIZE_BYTES_MAX + 100
# A change record has the old item and the new one.
CHANGE_BYTES_MAX: Final = 2 * STORED_ITEM_BYTES_MAX

# A group of writes, a batch for another Region or a chunk of a copy ends once it has at most this
# much. The entry that takes it there comes on top.
BATCH_FILL_BYTES_MAX: Final = 4 * MIB
ITEM_BATCH_BYTES_MAX: Final = BATCH_FILL_BYTES_MAX + STORED_ITEM_BYTES_MAX
# A log entry's last write has the item, its change record, and the answer that is kept for retries.
LOG_ENTRY_BYTES_MAX: Final = ITEM_BATCH_BYTES_MAX + CHANGE_BYTES_MAX + STORED_ITEM_BYTES_MAX

# A page of a Query or Scan. One partition's answer to BatchGetItem is cut at the same size.
PAGE_JSON_BYTES_MAX: Final = JSON_BYTES_PER_BYTE_MAX * limits.PAGE_BYTES_MAX + STORED_ITEM_BYTES_MAX
# The items of a transaction, which make the largest answer.
TRANSACTION_JSON_BYTES_MAX: Final = (
    JSON_BYTES_PER_BYTE_MAX * limits.TRANSACTION_BYTES_MAX
    + limits.TRANSACTION_ACTIONS_MAX * ENVELOPE_BYTES_MAX
)
# The old items in a cancelled transaction's reasons, unless there is only one.
OLD_ITEMS_BYTES_MAX: Final = 16 * MIB

# One message between two processes. A gateway divides a BatchWriteItem that would be larger.
MESSAGE_BYTES_MAX: Final = max(LOG_ENTRY_BYTES_MAX, PAGE_JSON_BYTES_MAX, TRANSACTION_JSON_BYTES_MAX)
# Compression removes what JSON adds. The message with the most content is a cancellation that
# returns the old item of every action. Half as much again leaves room for base64.
COMPRESSED_BYTES_MAX: Final = limits.TRANSACTION_ACTIONS_MAX * limits.ITEM_SIZE_BYTES_MAX * 3 // 2

# A stored value above this size is *large*. An item of plain text or binary data never is.
LARGE_VALUE_BYTES: Final = 2 * limits.ITEM_SIZE_BYTES_MAX
# Work on large values is divided into steps of about this size. A longer step could block a
# leader's event loop until it loses its leadership, and every successor would fail in the same way.
STEP_BYTES_MAX: Final = 2 * limits.TRANSACTION_BYTES_MAX
