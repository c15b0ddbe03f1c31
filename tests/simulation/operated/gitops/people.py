"""The people: they edit files, commit them, and do what the conditions tell them."""

import re

from fake_api import copied
from model.objects import key_of
from simulation.operated import manifests
from simulation.operated.gitops.cluster import TABLE
from simulation.operated.people import annotate, messages_of, offered_annotations
from simulation.product.deployment import REGIONS

DELAYS = (0, 0, 0, 0.3, 1, 2, 6)  # after which a cluster gets a commit


class People:
    """Each Region has its own file for the Table, and all share that of the GlobalTable."""

    def __init__(self, run):
        self._run = run
        self.tables = {}  # the spec for each Region that is to have a Table
        self.global_table = {}  # the spec
        self.with_global_table = []  # the Regions that are to have it
        self.head = {name: {} for name in REGIONS}  # the newest commit: specs by Region and kind
        self._given_up = {}  # by Region: the table that its givenUp is about
        self._kept = None  # likewise, of keepOnly

    def commit(self, what, delays=DELAYS):
        run = self._run
        run.note(f"a commit: {what}")
        self.head = {name: {} for name in REGIONS}
        for name, spec in self.tables.items():
            self.head[name]["Table"] = copied(spec)
        for name in self.with_global_table:
            self.head[name]["GlobalTable"] = copied(self.global_table)
        for cluster in run.clusters():
            run.start(cluster.sync_after(run.world.random.choice(delays)))

    @property
    def is_strong(self):
        return self.global_table.get("consistency") == "Strong"

    @property
    def witness(self):
        return self.global_table.get("witness", {}).get("region")

    def entry(self, name):
        """Return a Region's entry in the GlobalTable, or None."""
        return next((it for it in self.global_table.get("regions", ()) if it["name"] == name), None)

    def add_table(self, name, policy):
        """A new file is a copy of another Region's."""
        usual = manifests.table(manifests.HOME, TABLE, TABLE)["spec"]
        del usual["streamSpecification"]
        spec = copied(next(iter(self.tables.values()), usual))
        self.tables.setdefault(name, spec | {"deletionPolicy": policy})

    def add_region(self, name):
        self.global_table.setdefault("tableName", TABLE)
        if self.entry(name) is None:
            entry = {"name": name, "endpoint": f"{REGIONS[name]}:8002"}
            self.global_table.setdefault("regions", []).append(entry)
        if name not in self.with_global_table:
            self.with_global_table.append(name)

    def give_up(self, name, copy):
        """`copy` is None for a witness."""
        self.forget_giving_up(name)
        self.entry(name)["givenUp"] = True
        self._given_up[name] = copy
        if copy:
            self._run.ledger.note_given_up(copy)

    def end_giving_up(self, name):
        """The fields stay in Git, but nobody adds to them."""
        self._given_up.pop(name, None)

    def forget_giving_up(self, name):
        self.end_giving_up(name)
        for field in ("givenUp", "givenUpTableId", "acceptLoss"):
            (self.entry(name) or {}).pop(field, None)

    def keep_only(self, copy):
        self.global_table.pop("keepOnlyTableId", None)
        self.global_table["keepOnly"], self._kept = copy.cluster.name, copy
        self._run.ledger.note_kept_only(copy)

    def follow_conditions(self):
        """Set the annotations that a Table offers, and paste what a GlobalTable prints."""
        before = copied(self.global_table)
        for cluster in self._run.clusters():
            if table := cluster.found("Table"):
                for name, value in offered_annotations(table):
                    annotate(self._run, cluster.server, key_of(table), name, value)
            if global_table := cluster.found("GlobalTable"):
                self._follow(global_table)
        if self.global_table != before:
            self.commit("what the conditions ask for")

    def _follow(self, body):
        status, says = body.get("status", {}), messages_of(body)
        for name, copy in self._given_up.items():
            if (entry := self.entry(name)) is None:
                continue
            printed = [it.get("tableId") for it in status.get("regions", ()) if it["name"] == name]
            if copy and copy.table_id in _printed("givenUpTableId", says) + printed:
                entry["givenUpTableId"] = copy.table_id
            elif name == self.witness and any(printed):
                entry.setdefault("givenUpTableId", printed[0])
            if any(each["reason"] == "LossNotAccepted" for each in status.get("conditions", ())):
                entry["acceptLoss"] = True
        is_printed = self._kept and self._kept.table_id in _printed("keepOnlyTableId", says)
        if is_printed and "keepOnly" in self.global_table:
            self.global_table["keepOnlyTableId"] = self._kept.table_id


def _printed(field, text):
    return re.findall(rf"{field}: \"?([0-9a-f-]{{36}})", text)
