"""What people ask for, by their manifests and requests. The judge knows nothing else."""

import re
from dataclasses import dataclass, field

from fake_api import merged
from model import objects
from model.served_cluster import SCHEMAS, with_defaults
from stator_operator.kubernetes.conditions import conditions_of
from stator_operator.kubernetes.kinds import is_ending


@dataclass(eq=False)
class Data:
    """A table that must exist. `items` have been acknowledged, and `sent` may have been written."""

    namespace: str
    pool: str = "default"
    table_id: str = ""
    stream_arn: str = ""
    has_index: bool = False
    items: set[str] = field(default_factory=set)
    sent: set[str] = field(default_factory=set)


@dataclass(eq=False)
class Wish:
    """An object, from when a person creates it until a person deletes it.

    `result` is what it has first reported of its work, and `earlier` has the results of the deleted
    objects of its name. `items` are what a Backup must hold, or a Trigger must deliver.
    """

    manifest: dict
    earlier: set[str] = field(default_factory=set)
    result: str = ""
    items: set[str] = field(default_factory=set)
    sent: set[str] = field(default_factory=set)  # all that a Backup may hold
    former_uuids: list[str] = field(default_factory=list)  # of a Trigger's deleted tables

    def __post_init__(self):
        self.key, self.kind = objects.key_of(self.manifest), self.manifest["kind"]
        _, self.namespace, self.name = self.key
        self.spec = self.manifest.get("spec", {})
        self.table_name = self.spec.get("tableName")

    def __repr__(self):
        return f"{self.kind} {self.namespace}/{self.name}"

    @property
    def deletes_data(self):
        return self.spec.get("deletionPolicy") == "Delete"

    @property
    def is_protected(self):
        return self.spec.get("deletionProtectionEnabled", False)


class People:
    def __init__(self, run):
        self._run, self._server = run, run.server
        self.wishes = {}  # what Git has, by the objects' keys
        self.past = []  # the wishes that were withdrawn
        self.tables = {}  # by name
        self.deleted_tables = set()  # the names that must have no table
        self.given_up = []  # the deleted tables, whose streams last for a day
        self.backups = set()  # the ARNs of those that must exist

    def of(self, *kinds):
        return [each for each in self.wishes.values() if each.kind in kinds]

    def found(self, wish):
        return self._server.objects.get(wish.key)

    def is_intruder(self, wish):
        """Whether it is a Table that names another namespace's table."""
        data = self.tables.get(wish.table_name)
        return wish.kind == "Table" and data is not None and data.namespace != wish.namespace

    def create(self, manifest):
        wish = Wish(manifest)
        wish.earlier = {each.result for each in self.past if each.key == wish.key}
        self.wishes[wish.key] = wish
        if wish.kind == "Table":
            pool = wish.name if "storage" in wish.spec else "default"
            data = self.tables.setdefault(wish.table_name, Data(wish.namespace, pool))
            data.has_index &= "globalSecondaryIndexes" in wish.spec
            self.deleted_tables.discard(wish.table_name)
        self.apply(wish)
        return wish

    def edit(self, wish, **changes):
        wish.spec |= changes
        self.apply(wish)

    def apply(self, wish):
        found = self.found(wish)
        wanted = with_defaults(wish.manifest, SCHEMAS.get(wish.kind, {}))
        if found is None or found.get("spec") != wanted.get("spec"):
            self._run.note(f"a person applies {wish}: {wish.spec}")
            self._server.put(found | {"spec": wish.spec} if found else wanted)

    def prune(self, wish):
        """Withdraw it. Its data goes too if its manifest says so, unless another Table wants it."""
        self.withdraw(wish)
        if wish.kind == "Table" and wish.deletes_data and not self._has_namesake(wish):
            self.give_up_table(wish.table_name)
        if wish.kind == "Backup" and wish.deletes_data:
            self.backups.discard(wish.result)
        self.delete_object(wish)

    def withdraw(self, wish):
        self.past.append(self.wishes.pop(wish.key))

    def give_up_table(self, name):
        self.deleted_tables.add(name)
        self.given_up.append(self.tables[name])
        return self.tables.pop(name)

    def _has_namesake(self, wish):
        return any(each.table_name == wish.table_name for each in self.of("Table"))

    def delete_object(self, wish):
        if (found := self.found(wish)) and not is_ending(found):
            self._run.note(f"a person deletes {wish}")
            objects.delete(self._server, found)

    def follow_conditions(self):
        """Where a condition names two ways on, take the one that leads to what Git has."""
        for wish in self.of("Table"):
            for name, value in offered_annotations(self.found(wish) or {}):
                has_existed = self.tables[wish.table_name].table_id
                if not (name.endswith("start-empty") and has_existed):
                    annotate(self._run, self._server, wish.key, name, value)


def messages_of(body):
    return " ".join(each.get("message", "") for each in conditions_of(body))


def offered_annotations(table):
    return re.findall(r"annotate this Table (\S+)=([\w-]+)", messages_of(table))


def annotate(run, server, key, name, value):
    annotated = merged(server.objects[key], {"metadata": {"annotations": {name: value}}})
    if annotated != server.objects[key]:
        run.note(f"a person annotates {'/'.join(key)} with {name}={value}")
        server.put(annotated)
