"""A step's answer leaves only after an entry has proved that its replica still leads."""

from types import SimpleNamespace

import pytest

from stator_core.engine.transactions.steps import records_of
from stator_core.errors import TransactionConflictException, ValidationException
from stator_core.limits import TRANSACTION_BYTES_MAX
from stator_core.model.formats.transaction_format import Attempt
from stator_node.engine.transactions.step_runner import need_reads, read_items, run_step
from support.engine.held_commit import HeldCommit
from support.engine.held_executor import HeldExecutor


def test_an_answer_and_a_refusal_wait_for_the_commit_though_they_write_nothing():
    executor = SimpleNamespace(commit=HeldCommit(), write_view=lambda: None)
    error = TransactionConflictException("it is locked")

    def refuse(_):
        raise error

    answer, refusal = (run_step(executor, (), step) for step in (lambda _: b"done", refuse))
    assert not answer.done and not refusal.done
    executor.commit.apply()

    assert (answer.result(), refusal.error) == (b"done", error)


def test_a_decision_names_its_records_before_it_reads_them_from_the_disk():
    needed, attempt = [], Attempt(b"1" * 16, bytes(12))
    executor = SimpleNamespace(disk_reads=SimpleNamespace(is_checking=True, need=needed.append))

    need_reads(executor, ())
    need_reads(executor, (), records_of(attempt))

    assert needed == [[], [("transactions", key) for key in records_of(attempt)]]


def test_the_items_of_one_read_may_together_be_as_large_as_the_limit():
    executor, items = HeldExecutor(), [(None, key) for key in (b"a", b"absent", b"b")]
    executor.keep(b"a", TRANSACTION_BYTES_MAX - 1)
    executor.keep(b"b", 1)
    assert len(read_items(executor.store, items)) == 3
    executor.keep(b"b", 2)
    with pytest.raises(ValidationException):
        read_items(executor.store, items)
