"""Chooses the plans that promise pairs which the search has seldom met.

A pair is two kinds of steps that overlap, or a step and what it is aimed at. Only seeds are chosen,
and no plan is changed, so a seed alone still repeats a failure.

Only plans with the same world compete, so small worlds keep their share.
"""

import itertools
from collections import Counter, defaultdict

# A step is likely to be still under way when one begins so much later.
OVERLAP_SECONDS = 2.0
# A pair that has met counts as so many more attempts. One that cannot meet loses its appeal too.
MEETING_WEIGHT = 3


def promised_pairs(plan):
    """Return the pairs that the plan may meet, named as in the counts of a run."""
    times = itertools.accumulate(step.pause for step in plan.steps)
    timed = zip(times, plan.steps, strict=True)
    pairs = {(step.kind, f"({step.aim})") for step in plan.steps if step.aim}
    for (began, one), (later, other) in itertools.combinations(timed, 2):
        if later - began <= OVERLAP_SECONDS:
            pairs.add(tuple(sorted((one.kind, other.kind))))
    return pairs


def favouring_new_pairs(plans, counts, choices):
    """Yield the most promising one of every `choices` plans that have the same world and length.

    So large worlds and long plans, which have more pairs, do not crowd the others out.
    `counts` are those of the runs so far, and may grow meanwhile.
    """

    def appeal(plan):
        met = ((it, counts[it] + counts[it[::-1]]) for it in promised_pairs(plan))
        return sum(1 / (1 + tried[it] + MEETING_WEIGHT * times) ** 2 for it, times in met)

    tried, waiting = Counter(), defaultdict(list)
    for plan in plans:
        alike = waiting[plan.regions, "few steps" in plan.features]
        alike.append(plan)
        if len(alike) == choices:
            best = max(alike, key=appeal)
            alike.clear()
            tried.update(promised_pairs(best))
            yield best
