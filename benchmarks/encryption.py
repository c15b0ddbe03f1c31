"""`make bench-encryption`: what encryption at rest costs a busy server.

    python benchmarks/encryption.py [--zones 3] [--quick]

Two servers take turns under the same load, and one of them has a key. Unless --quick, writes
docs/performance.md.
"""

from __future__ import annotations

import argparse
import contextlib
import tempfile
from dataclasses import replace
from pathlib import Path

from clusters import ZONES, stator_zones
from metrics import CLIENTS, compare
from performance_page import Section, first_columns
from servers import SIGNER, servers
from workloads import prepare

WORKLOADS = ("GetItem 1 KB", "PutItem 1 KB", "Query of ten")


def main() -> None:
    parser = argparse.ArgumentParser(description="Encryption at rest beside none")
    parser.add_argument("--zones", type=int, choices=(1, ZONES), default=1)
    parser.add_argument("--quick", action="store_true", help="three rounds, printed only")
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    rounds = 3 if options.quick else options.rounds
    section, lines = Section("Encryption", "make bench-encryption"), foreword(options.zones, rounds)
    plain = servers()[0] if options.zones == 1 else stator_zones()
    with contextlib.ExitStack() as stack:
        parent = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
        words = [*plain.words, f"--encryption-key={parent / 'key'}"]
        sealed = replace(plain, name="encrypted", words=words)
        for server in (plain, sealed):
            stack.callback(server.stop)
            server.start(parent)
            prepare(server.port, SIGNER)
        plain.wait_until_at_rest()
        lines += [compare(workload, plain, sealed, rounds) for workload in WORKLOADS]
    print("\n".join(lines))
    if not options.quick and options.zones == 1:
        section.write(first_columns(lines, 4))


def foreword(zones: int, rounds: int) -> list[str]:
    return [
        f"{'One process' if zones == 1 else 'Three zones'} with and without `--encryption-key`,",
        f"{CLIENTS} clients, median of {rounds} rounds.",
        "",
        "| | plain, per second | encrypted | ratio | plain, processor µs | encrypted | ratio |",
        "| --- " * 7 + "|",
    ]


if __name__ == "__main__":
    main()
