"""Notes the causes of unserved requests that only the product's log shows.

`judge/availability.py` says what each of them excuses.
"""

import re
from typing import NamedTuple

UNDONE_SECONDS_MAX = 5.0  # for a merge beside a silent node, says `docs/reference/failures.md`
MEETS_DAMAGE = re.compile(r"partition \d+: .*(the checksum does not match|rebuilt from its peers)")


class Merge(NamedTuple):
    began: float
    table_name: str


class LoggedHarms:
    def __init__(self, run):
        self._run = run
        self._merges = {}  # by Region and the id of the partition that is merged away

    def see(self, process, message):
        run = self._run
        if message.startswith("this supervisor leads"):
            self._note_new_leader(process)
        elif found := re.fullmatch(r"partition \d+ takes over (\d+)", message):
            for state in _states(process.region, right_id := int(found[1])):
                self._merges[process.region, right_id] = Merge(run.now, state.table.name)
        elif not run.faults:
            return
        elif found := re.match(r"supervisor: Thaw\(right_id=(\d+)", message):
            merge = self._merges.get((process.region, int(found[1])))
            if merge and run.now < merge.began + UNDONE_SECONDS_MAX:
                self._note_freeze("undone merge", process.region, merge)
        elif run.damage and MEETS_DAMAGE.fullmatch(message):
            run.begin_harm("damaged leader", [process]).ended = run.now

    def _note_new_leader(self, supervisor):
        run, region = self._run, supervisor.region
        for (of, right_id), merge in self._merges.items():
            if of is region and sum(bool(it.frozen_for) for it in _states(of, right_id)) > 1:
                self._note_freeze("unsupervised merge", region, merge)
        run.begin_harm("new leader", [supervisor]).ended = run.now

    def _note_freeze(self, name, region, merge):
        period = self._run.begin_harm(name, region.processes("node"), merge.table_name)
        period.began, period.ended = merge.began, self._run.now


def _states(region, partition_id):
    replicas = (it for each in region.processes("node") for it in each.replicas)
    return [each.state for each in replicas if each.state and each.partition_id == partition_id]
