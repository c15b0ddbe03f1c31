"""How long the sizing page's pool takes for a restore, and to replace a pod."""

from __future__ import annotations

from pages.performance_page import RESTORES, Figures, text_table

TERABYTE, POD_MEGABYTES = 1_000_000, 100_000


def restores(cases: Figures, pods: int) -> str:
    seconds = {name: TERABYTE / it["megabytes_per_processor_second"] for name, it in cases.items()}
    rows = [[shown, duration(seconds[name])] for name, shown in RESTORES.items()]
    plain, encrypted = (duration(seconds[name] / pods) for name in ("zones", "encrypted"))
    return (
        f"{text_table(('', 'a terabyte, on one core'), rows)}\n\n"
        f"Storage pods share that work. With {pods} pods of one core and no clients, a terabyte's "
        f"restore should take about {plain},\nor {encrypted} with encryption."
    )


def replacement(cases: Figures, megabytes: int) -> str:
    rows = [
        [
            name,
            duration(it["seconds"] * POD_MEGABYTES / megabytes),
            duration(POD_MEGABYTES / it["megabytes_per_processor_second"]),
        ]
        for name, it in cases.items()
    ]
    return text_table(("directories", "a pod with 100 GB", "CPU time, over all pods"), rows)


def duration(seconds: float) -> str:
    minutes, hours = seconds / 60, seconds / 3600
    return f"{minutes:.0f} minutes" if minutes < 100 else f"{hours:.{int(hours < 10)}f} hours"
