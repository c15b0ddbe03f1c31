"""Counts the entries of one family that are taken from a store's cursors."""


class CountedReads:
    def __init__(self, store, counted="items", first_key=b""):
        self.entries = self.cursors = 0
        opened = store.cursor

        def cursor(family, *bounds, **options):
            found = opened(family, *bounds, **options)
            is_counted = family == counted and bounds[0] >= first_key
            return CountingCursor(found, self) if is_counted else found

        store.cursor = cursor


class CountingCursor:
    def __init__(self, cursor, reads):
        self._cursor, self._reads = cursor, reads
        reads.cursors += 1

    def take(self, count, *budget):
        found = self._cursor.take(count, *budget)
        self.is_exhausted = self._cursor.is_exhausted
        self._reads.entries += len(found)
        return found

    def __iter__(self):
        while found := self.take(1):
            yield from found
