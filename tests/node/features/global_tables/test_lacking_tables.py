"""A table that was restored from a part is reported until a person dismisses that."""

import pytest

from stator_core.errors import ValidationException
from stator_core.model.replicas.lacking import lack_at
from stator_core.model.replicas.marks import INCOMPLETE, marked
from stator_core.model.tables.replication import Mark
from stator_node.features.global_tables.lacking_tables import families, update_without_regions
from support.one_node import CALLER, Node, table_body
from support.virtual_time import run


def test_a_server_without_regions_reports_a_loss_and_takes_only_its_dismissal():
    async def story():
        node = Node()
        for name in ("Music", "Whole"):
            await node.create(table_body(name))
        node.life.save(marked(node.catalog.tables["Music"], INCOMPLETE, Mark("west", 5.0)))

        def update(**body):
            update_without_regions(node.catalog, node.life, node.clock, body, CALLER)

        for name, action in (("Music", "COMPARE"), ("Whole", "DISMISS_LOSS")):
            with pytest.raises(ValidationException, match="needs Regions"):
                update(TableName=name, Action=action)
        (family,) = families(node.catalog)
        assert family.samples == [({"table": "Music", "reason": "Incomplete"}, 1.0)]

        update(TableName="Music", Action="DISMISS_LOSS")

        assert not next(families(node.catalog)).samples
        assert lack_at(node.catalog.tables["Music"], 6.0).regions == "west"

    run(story())
