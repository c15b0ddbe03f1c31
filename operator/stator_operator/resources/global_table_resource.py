"""GlobalTable: the Regions of a table. The spec says nothing that differs between clusters."""

from __future__ import annotations

from stator_core.features.global_tables.membership.membership import REGIONS_MAX
from stator_operator.resources.backup_resources import TABLE_NAME
from stator_operator.resources.custom_resource import Column, Resource, condition
from stator_operator.resources.pool_schema.region import region_name
from stator_operator.resources.schema import (
    POOL_REFERENCE_CHARACTERS_MAX,
    Boolean,
    Integer,
    ListOf,
    Rule,
    Structure,
    Text,
    pool_reference,
    status_schema,
    stays_or_stays_away,
    unchangeable,
)


def _table_id(description: str) -> Text:
    return Text(description, 36, pattern="^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")


_WANTED = Structure(
    "A Region.",
    {
        "name": region_name("The spec.region.name of its pool."),
        "endpoint": Text(
            "HOST:PORT, where the other Regions reach its Service POOL-region.",
            259,
            rules=(
                Rule(
                    r"self.matches(r'^([-A-Za-z0-9.]+|\[[0-9A-Fa-f:.]+\]):[1-9][0-9]{0,4}$')"
                    " && int(self.find('[0-9]+$')) < 65536",
                    "an endpoint is HOST:PORT",
                ),
            ),
        ),
        "paused": Boolean("Whether nothing passes to or from it for now. Changes are kept for it."),
        "givenUp": Boolean(
            "Whether the table of givenUpTableId is lost for good. What it has not sent yet is "
            "lost too. Another table of this Region may join, but is not waited for."
        ),
        "givenUpTableId": _table_id(
            "The TableId of the lost replica or witness. Without it, givenUp removes nobody."
        ),
        "acceptLoss": Boolean(
            "Gives it up even if no other replica has been filled. The table is then incomplete."
        ),
        "mergeTableId": _table_id(
            "The TableId of its table, if that may join although it has items. They can replace "
            "newer items of other Regions, and bring deleted ones back."
        ),
    },
    required=("name", "endpoint"),
    rules=(
        Rule(
            "!has(self.acceptLoss) || !self.acceptLoss || has(self.givenUp) && self.givenUp",
            "acceptLoss needs givenUp",
            at=".acceptLoss",
        ),
    ),
)

_WITNESS = Structure(
    "The Region of a Strong table that keeps only its log. Its cluster gets no Table.",
    {
        "region": region_name("One of spec.regions."),
        "pool": pool_reference("The StoragePool there that keeps the log.", default="default"),
    },
    required=("region",),
    rules=(unchangeable("the witness"),),
)

_STRONG_RULES = (
    Rule(
        "self.consistency != 'Strong' || size(self.regions) == 3",
        "a Strong table has three Regions, and a witness counts as one",
        at=".regions",
    ),
    Rule(
        "oldSelf.consistency != 'Strong'"
        " || oldSelf.regions.all(old, self.regions.exists(new, new.name == old.name))",
        "the Regions of a Strong table cannot be changed",
        at=".regions",
    ),
    Rule(
        "!has(self.witness) || self.consistency == 'Strong'",
        "a witness needs consistency: Strong",
        at=".witness",
    ),
    Rule(
        "!has(self.witness) || self.regions.exists(each, each.name == self.witness.region)",
        "list the witness in spec.regions too",
        at=".witness",
    ),
    Rule(
        "!has(self.keepOnly) || self.consistency == 'Strong'"
        " && self.regions.exists(each, each.name == self.keepOnly)"
        " && !(has(self.witness) && self.witness.region == self.keepOnly)",
        "keepOnly names a Region of a Strong table, and not its witness",
        at=".keepOnly",
    ),
    Rule(
        "self.consistency != 'Strong' || has(self.keepOnly)"
        " || !self.regions.exists(each, has(each.givenUp) && each.givenUp)",
        "giving up a Region ends a Strong table: name the replica that remains in keepOnly",
        at=".regions",
    ),
    stays_or_stays_away("witness", "a witness"),
)

_SEEN = Structure(
    "Another Region.",
    {
        "name": Text("Its name.", 63),
        "state": Text("Active, or in one word why it is not.", 64),
        "tableId": Text("The TableId of its replica or witness, if it is a member.", 64),
        "lagSeconds": Integer("Roughly, the age of the oldest change that it lacks.", 0),
    },
    required=("name",),
)

GLOBAL_TABLE = Resource(
    kind="GlobalTable",
    plural="globaltables",
    short_name="gtbl",
    description="Replicates a Table between clusters. Each of them gets the same object.",
    spec=Structure(
        "The replication that is wanted.",
        {
            "tableName": TABLE_NAME,
            "regions": ListOf(
                "All Regions. One that does not find itself here leaves, and keeps its items.",
                _WANTED,
                items_min=1,
                items_max=REGIONS_MAX,
                keys=("name",),
            ),
            "consistency": Text(
                "Strong: a write is answered when two Regions have it. The tables must be empty.",
                values=("Eventual", "Strong"),
                default="Eventual",
                rules=(unchangeable("consistency"),),
            ),
            "witness": _WITNESS,
            "keepOnly": region_name(
                "Ends a Strong table. This Region keeps a plain table, and the others are deleted."
            ),
            "keepOnlyTableId": _table_id(
                "The TableId of the replica that remains. Without it, keepOnly removes nobody."
            ),
        },
        required=("tableName", "regions"),
        rules=_STRONG_RULES,
    ),
    status=status_schema(
        "How it is, as seen from this cluster.",
        {
            "pool": Text("The StoragePool of the table.", POOL_REFERENCE_CHARACTERS_MAX),
            "region": Text("The Region of that pool.", 63),
            # Members that the spec no longer names are among them.
            "regions": ListOf("The other Regions.", _SEEN, 4 * REGIONS_MAX, keys=("name",)),
            "summary": Text("The same in one line.", 16_384),
        },
    ),
    columns=(
        Column("Table", ".spec.tableName"),
        Column("Region", ".status.region"),
        Column("Ready", condition("Ready", "status")),
        Column("Status", condition("Replicating", "reason")),
        Column("Others", ".status.summary"),
    ),
    selectable=(".spec.tableName",),
)
