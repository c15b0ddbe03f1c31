"""A supervisor's commands carry its epoch, and none leaves before its record is committed."""

import asyncio

import pytest

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.system_partition.epochs import SupervisorLinks, with_epoch
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import NOT_SENT, Links
from support.engine.scripted_links import LoopClock
from support.engine.scripted_system import ScriptedSystem
from support.virtual_hosts import in_virtual_time

CHANGING = """CREATE_PARTITION DESTROY_REPLICA DESCRIBE TRANSFER_LEADER ADD_LEARNER CHANGE_MEMBERS
SPLIT FREEZE TAKE_OVER REFUSE_MERGE THAW REBUILD TABLES_GONE ARCHIVE_CUT TASK TRIGGERS"""


@pytest.mark.parametrize("is_replaced", [False, True])
@in_virtual_time
async def test_a_command_leaves_only_if_the_write_before_it_is_committed(is_replaced, monkeypatch):
    sent, answers, system = [], [], ScriptedSystem()
    monkeypatch.setattr(Links, "ask", lambda *asked: sent.append((asked[3], asked[5])))
    links = SupervisorLinks(Hello("cluster", "first", "gateway", ""), LoopClock(), float)
    links.lead(store := system.store())
    store.write([("meta", b"identifier", b"7")], sync=True)
    codes = [OperationCode[name] for name in CHANGING.split()]

    for code in codes:
        links.ask("n1", 7, code, 0, b"{}", 1.0, lambda *answer: answers.append(answer))
    await asyncio.sleep(0.1)
    assert sent == []
    if is_replaced:
        system.let_another_claim()
    running = asyncio.create_task(store.run())
    await asyncio.sleep(0.1)

    commands = [(OperationCode.WITH_EPOCH, with_epoch(1, code, b"{}")) for code in codes]
    assert (sent, answers) == (([], [NOT_SENT] * len(codes)) if is_replaced else (commands, []))
    running.cancel()


@in_virtual_time
async def test_a_command_leaves_at_once_if_no_write_waits(monkeypatch):
    sent = []
    monkeypatch.setattr(Links, "ask", lambda *asked: sent.append(asked[3]))
    links = SupervisorLinks(Hello("cluster", "first", "gateway", ""), LoopClock(), float)
    links.lead(ScriptedSystem().store())
    links.ask("n1", 7, OperationCode.SPLIT, 0, b"{}", 1.0, None)
    assert sent == [OperationCode.WITH_EPOCH]


@in_virtual_time
async def test_only_a_leaders_commands_carry_an_epoch_and_some_wait_for_no_write(monkeypatch):
    sent = []
    monkeypatch.setattr(Links, "ask", lambda *asked: sent.append(asked[3]))
    links = SupervisorLinks(Hello("cluster", "first", "gateway", ""), LoopClock(), float)
    links.ask("n1", 0, OperationCode.JOIN, 0, b"{}", 1.0, None)
    links.lead(store := ScriptedSystem().store())
    store.sync()

    for code in (OperationCode.JOIN, OperationCode.GET_ITEM):
        links.ask("n1", 0, code, 0, b"{}", 1.0, None)

    assert sent == [OperationCode.JOIN, OperationCode.WITH_EPOCH, OperationCode.GET_ITEM]
