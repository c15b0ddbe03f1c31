"""Without an archive what tools ask unbidden is answered, and the rest says what to set."""

from __future__ import annotations

import pytest

from stator_core.errors import ValidationException
from stator_node.engine.local.router import Router
from stator_node.engine.operations.streams import StreamOperations
from stator_node.features.backups.jobs.service import BackupService
from support import virtual_time
from support.backups.restoring import Restoring
from support.one_node import Node, table_body


def test_reading_and_switching_off_work_and_keeping_is_refused():
    async def main():
        node = Node()
        service = BackupService(
            node.store, node.catalog, node.life, None, None, None, node.clock, None
        )
        streams = StreamOperations(node.streams, node.clock)
        node.router = Router(node.catalog, node.executor, node.life, streams, service.operations())
        await node.create(table_body())
        music = Restoring(node)

        shown = await node.call("DescribeContinuousBackups", TableName="Music")
        assert "DISABLED" in str(shown) and await music.set_recovery(False) == shown
        assert await node.call("ListBackups") == {"BackupSummaries": []}
        assert await node.call("ListImports") == {"ImportSummaryList": []}
        assert "spec.archive" in await music.refusal("CreateBackup", TableName="Music")
        with pytest.raises(ValidationException, match="--archive"):
            await music.set_recovery(True)

    virtual_time.run(main())
