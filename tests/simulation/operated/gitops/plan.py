"""A seed draws the kind of global table, and a few steps.

If a step's `aim` is a number, one operator is killed after so many writes, and so is its successor.
"""

import itertools
import random

from simulation.operated.gitops.steps import KINDS
from simulation.product.plan import Plan, Step

# The share of seeds that have each.
FEATURES = {"strong": 0.2, "witness": 0.4, "three replicas": 0.5}
# So a few items make a fill or a backlog that lasts for seconds.
SLOW_LINKS = {"feed_batch_entries": 3, "region_seconds": 0.1}
SHORT_DAY, WITH_SHORT_DAY = {"backlog_seconds": 8}, 0.3
ONLY_STRONG = ("keep_only",)
ONLY_EVENTUAL = ("add_region", "remove_region", "give_up_cut_region")
PAUSES = (0, 0, 0.5, 1, 2, 4)
AIMS = ("", "", "", "", "1", "2", "3", "5")


def draw(seed):
    chance = random.Random(seed)
    features = tuple(name for name, share in FEATURES.items() if chance.random() < share)
    limits = SLOW_LINKS | (SHORT_DAY if chance.random() < WITH_SHORT_DAY else {})
    unfit = ONLY_EVENTUAL if "strong" in features else ONLY_STRONG
    names = [each for each in KINDS if each not in unfit]
    kinds = chance.choices(names, [KINDS[each].weight for each in names], k=chance.randint(3, 7))
    steps = (
        Step(each, chance.randrange(10_000), chance.choice(PAUSES), chance.choice(AIMS))
        for each in kinds
    )
    return Plan(seed, (1, 1, 1), features, limits, tuple(steps))


def plans_having(traits, first=0):
    return (plan for plan in map(draw, itertools.count(first)) if plan.has(traits))
