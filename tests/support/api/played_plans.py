"""Runs a plan of the Python client against given answers, in virtual time."""

from __future__ import annotations

from stator_node.client.plans import Call


class Player:
    """The last answer is repeated. An answer that is an exception is raised."""

    def __init__(self, *answers):
        self._answers = list(answers)
        self.calls, self.pauses = [], []

    def now(self):
        return sum(self.pauses)

    def play(self, plan):
        try:
            step = next(plan)
            while True:
                if not isinstance(step, Call):
                    self.pauses.append(step)
                    step = next(plan)
                    continue
                self.calls.append(step)
                answer = self._answers.pop(0) if self._answers[1:] else self._answers[0]
                step = plan.throw(answer) if isinstance(answer, Exception) else plan.send(answer)
        except StopIteration as end:
            return end.value
