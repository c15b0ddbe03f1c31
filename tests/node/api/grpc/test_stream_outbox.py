"""How answers share messages, and how long they count as held."""

from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc.stream_outbox import Budget, Outbox


def outbox_of(budget, *sizes):
    outbox = Outbox(budget)
    for number, size in enumerate(sizes):
        outbox.add(number, bytes(size), False, None)
    return outbox


def test_answers_share_a_message_of_a_megabyte_and_a_larger_one_goes_alone():
    outbox, messages = outbox_of(Budget(1), 400_000, 400_000, 400_000, 5_000_000, 2, 2), []
    while not outbox.is_empty():
        message = stream_pb2.AnswerBatch.FromString(outbox.take_message())
        messages.append([answer.id for answer in message.answers])
        outbox.written()
    assert messages == [[0, 1], [2], [3], [4, 5]]
    assert outbox.unsent_bytes == 0


def test_the_message_that_grpc_has_is_held_even_after_the_close():
    budget = Budget(1)
    outbox = outbox_of(budget, 1_000_000, 1_000_000)
    outbox.take_message()
    outbox.close()
    assert 1_000_000 <= budget.held_bytes < 1_001_000
    outbox.written()
    assert budget.held_bytes == 0
