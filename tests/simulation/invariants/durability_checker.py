"""A replica votes and acknowledges entries only when its disk has them (Raft's figure 2).

A message that leaves too early loses data only if the power fails in that moment, and another
replica fails too. Random faults hardly ever do that, so every message is checked as it is sent.
"""

from simulation.promise import PromiseBroken
from stator_core.raft.messages import AppendEntriesResponse, RequestVoteResponse


def check_durable(message, synced):
    """`synced` is the sender's log as far as it is durable. Raises PromiseBroken."""
    if type(message) is AppendEntriesResponse and message.success:
        is_stored = synced.last_index() >= message.index
    elif type(message) is RequestVoteResponse and message.vote_granted and not message.pre_vote:
        is_stored = synced.hard_state().vote == message.receiver
    else:
        return
    # The same sync may have stored a later term, which replaces the vote and perhaps the entries.
    term = synced.hard_state().term
    if term < message.term or (term == message.term and not is_stored):
        raise PromiseBroken(f"{message} is sent before it is durable")
