"""Use a server for 30 days of a moved clock, and fail if any of its costs has grown."""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import tempfile
from dataclasses import asdict
from pathlib import Path

from soak import verdict
from soak.picture import picture
from soak.run import Plan, run
from soak.verdict import Result


def main() -> int:
    parser = argparse.ArgumentParser(prog="make soak", description=__doc__)
    parser.add_argument("--zones", type=int, choices=(1, 3), default=1)
    parser.add_argument("--variant", choices=("busy", "quiet"), default="busy")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--days", type=int, default=30)
    length.add_argument("--real-hours", type=float, help="run for so long, with nothing sped up")
    said = "send requests in every minute instead of every fifth, which takes over an hour"
    parser.add_argument("--every-minute", action="store_true", help=said)
    said = "add the figures to OUTPUT.json, and draw them in OUTPUT.svg (.bench/soak)"
    parser.add_argument("--output", type=Path, default=".bench/soak", help=said)
    options = parser.parse_args()
    plan = Plan(
        options.zones,
        is_busy=options.variant == "busy",
        is_sped_up=options.real_hours is None,
        seconds=3600 * (24 * options.days if options.real_hours is None else options.real_hours),
        every_minute=options.every_minute,
    )
    if plan.periods < 1:
        parser.error("a soak takes at least one day, or ten minutes of real time")
    folder = Path(tempfile.mkdtemp(prefix=f"stator-soak-{plan.zones}-{options.variant}-"))
    print(f"The logs are in {folder}, and stay there if the soak fails.", flush=True)
    result = run(folder, plan)
    write(options.output, result)
    print(f"{report(result)}\nThe picture is {options.output}.svg")
    if any(verdict.failures(result)):
        return 1
    shutil.rmtree(folder)
    return 0


def report(result: Result) -> str:
    growths = verdict.growths(result)
    lines = ["", f"{result.name}: {result.days:.3g} days in {result.real_seconds / 60:.1f} minutes"]
    lines.append(f"{'':42}{'level':>10}{'end':>10}{'ratio':>7}")
    for name, values in verdict.curves(result).items():
        if (growth := growths.get(name)) is None:
            lines.append(f"{name:42}{'':10}{values[-1]:10.4g}   not judged in so short a soak")
        else:
            lines.append(f"{name:42}{growth.level:10.4g}{growth.end:10.4g}{growth.ratio:7.2f}")
    lines.append(", ".join(f"{work} {count:,}" for work, count in result.maintenance.items()))
    return "\n".join(lines + [f"FAILED: {each}" for each in verdict.failures(result)])


def write(output: Path, result: Result) -> None:
    """Keep the other soaks of the same length, so that one picture shows them all."""
    stored = Path(f"{output}.json")
    earlier = verdict.results_in(stored) if stored.exists() else []
    others = [each for each in earlier if each.name != result.name and each.days == result.days]
    results = sorted([*others, result], key=lambda each: each.name)
    output.parent.mkdir(parents=True, exist_ok=True)
    stored.write_text(json.dumps([asdict(each) for each in results]) + "\n")
    Path(f"{output}.svg").write_text(picture(results))


if __name__ == "__main__":
    sys.exit(main())
