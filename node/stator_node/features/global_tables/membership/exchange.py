"""Exchanges state between the controllers of two Regions, every second and after each change.

    asked     {"tables": {NAME: WORD}, "look": [NAME], "own": {NAME: TABLE_ID}}
    answered  {"boot", "now", "tables": {NAME: WORD or END}, "looks": {NAME: LOOK}, "wanted",
              "merged", "keyless"}
    WORD      {"from": KEY, "to": KEY, "table_id", "digest", "filled", "paused", "facts", "added",
              "invites", "owner", "drained"}
    END       {"end": "absent", "deleting", "parted", "refused" or "later", "why", "deleted",
              "namesake"}

Facts are sent only while the digests differ. Unknown members are ignored. Any message may be lost,
late or repeated. Invariants: nothing is believed of a member that was given up; an absent member
has left only if its Region remembers deleting it, and is otherwise reported as lost.
"""

from __future__ import annotations

import asyncio
import logging

from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.membership import (
    membership,
    repair_rounds,
    separation,
    strong,
    turns,
)
from stator_core.json_types import Members
from stator_core.model.replicas import memberships, settings
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import FORGOTTEN, SEPARATED
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.replication import MarkKind
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.membership import advice, joining, strong_tables
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Answer,
    Contact,
    Problem,
    RegionsContext,
    bad_answer,
    count_gone,
    new_key,
    peer_of,
)
from stator_node.features.global_tables.membership.controller import Controller
from stator_node.features.global_tables.membership.specs import GlobalTableSpecs

logger = logging.getLogger(__name__)

SKEW_SECONDS_MAX = 0.5
LONG_ABSENCE_SECONDS = 3_600.0


class Exchange:
    def __init__(
        self, context: RegionsContext, specs: GlobalTableSpecs, controller: Controller
    ) -> None:
        self._context = context
        self._specs = specs
        self._controller = controller
        self._boot = new_key()

    async def talk(self, region: str, contact: Contact) -> None:
        """Exchange one message and its answer with a Region. Raises StorageFailed."""
        names = [name for name, missed in self._specs.open() if missed == region]
        try:
            await self._talk(region, contact, names)
        except DynamoDBError as error:
            reason = error.reason if isinstance(error, RegionUnreachable) else "Refused"
            if contact.trouble is None:
                logger.warning("no contact with Region %s: %s", region, error)
            contact.trouble = Problem(reason, str(error))
            for name in names:
                self._specs.seen(name, region, None, {}, None)
        else:
            if contact.trouble is not None:
                logger.info("Region %s answers again", region)
            contact.trouble = None

    async def receive(self, region: str, message: Members) -> Members:
        """Answer another Region's message. Raises StorageFailed, or one of UNREADABLE."""
        tables, names, messages = self._context.tables, message.get("look", ()), {}
        words = message.get("tables", {})
        askers = message.get("own", {})
        wanted = [name for name in askers if self._specs.wants(name, region, askers[name])]
        invited = [name for name, word in words.items() if "invites" in word]
        # The regular exchange repeats its looks every second, and uses only those that are wanted.
        read = wanted if "tables" in message else names
        found = await joining.find_items(self._context, (*read, *invited))
        for name, word in words.items():
            messages[name] = self._answer(region, name, word, found)
            await asyncio.sleep(0)
        looks = {
            it: joining.summary_with_items(tables[it], found)._asdict() if it in tables else None
            for it in names
        }
        return {
            "boot": self._boot,
            "now": self._context.clock.now(),
            "tables": messages,
            "looks": looks,
            "wanted": wanted,
            "merged": [table_id for name in wanted for table_id in self._specs.merged(name)],
            "keyless": not self._context.life.keys.can_encrypt(),
        }

    async def _talk(self, region: str, contact: Contact, names: list[str]) -> None:
        context, messages = self._context, {}
        for table, agreement in context.replicas():
            may_invite = not table.strong or agreement.me.state is State.FILLED
            # A member that is known only as invited may have joined, and taken writes since.
            asks_all = agreement.is_strong and strong.wants_to_withdraw(agreement)
            # An invitation goes first, since it has to end one way or the other.
            for member in sorted(agreement.others(), key=lambda each: -each.state):
                is_ours = member.state > State.INVITED or (
                    may_invite
                    and member.source == agreement.own
                    and turns.has_turn(agreement, member)
                )
                if member.region == region and (is_ours or asks_all):
                    messages[table.name] = self._message(table, agreement, member)
            await asyncio.sleep(0)
        began = context.clock.monotonic()
        tables = filter(None, map(context.tables.get, names))
        own = {table.name: joining.summary_of(table).revocable_id for table in tables}
        answer = await context.ask(region, {"tables": messages, "look": names, "own": own})
        try:
            self._note(region, contact, answer, began)
            for name, message in messages.items():
                self._answered(region, name, message, answer["tables"][name])
                await asyncio.sleep(0)
            wanted = [name for name in names if name in answer["wanted"]]
            found = await joining.find_items(context, wanted)
            for name in names:
                there = joining.read_summary(answer["looks"][name])
                merged = list(answer["merged"]) if name in wanted else None
                self._specs.seen(name, region, there, found, merged)
        except UNREADABLE:
            logger.debug("the answer of %s cannot be read", region, exc_info=True)
            raise bad_answer(region) from None

    def _note(self, region: str, contact: Contact, answer: Members, began: float) -> None:
        clock = self._context.clock
        doubt = (clock.monotonic() - began) / 2
        skew, boot = answer["now"] - clock.now() + doubt, answer["boot"]
        is_skewed = abs(skew) - doubt > SKEW_SECONDS_MAX
        if is_skewed and not contact.is_skewed:
            logger.warning("the clock of Region %s differs from this one by %.1f s", region, skew)
        if is_skewed or doubt < SKEW_SECONDS_MAX / 2:  # A slow answer says little of its clock.
            contact.skew, contact.is_skewed = skew, is_skewed
        if contact.answered_at is not None:
            was_away = began - contact.answered_at > LONG_ABSENCE_SECONDS
            contact.returns += was_away or boot != contact.boot
        contact.boot, contact.answered_at = boot, began
        contact.is_keyless = answer["keyless"] is True

    def _message(self, table: Table, agreement: Agreement, member: Member) -> Members:
        link, peer = self._context.links[member.key], peer_of(table, member.region)
        is_filled = link.state is not None and link.state.is_filled and not link.is_behind
        # A member that leaves too goes on this word, so it must be about the last round.
        is_early = member.state > State.ACTIVE and self._controller.owes_round(agreement, member)
        message: Members = {
            "from": agreement.own,
            "to": member.key,
            "table_id": member.table_id,
            "added": member.added,
            "digest": agreement.digest(),
            "filled": is_filled and not is_early,
            "drained": link.drained_after == count_gone(agreement),
            "paused": peer is not None and peer.is_paused,
        }
        if not link.knows(message["digest"]) or member.state is State.GONE:
            message["facts"] = agreement.facts
        if joining.is_invited_from_here(agreement, member, self._context.clock.now()):
            message |= {"invites": settings.likeness_of(table), "owner": table.owner}
        return message

    def _answer(self, region: str, name: str, word: Members, items: joining.HasItems) -> Members:
        if "invites" in word and self._context.replica(name, word["to"]) is None:
            agreement = Agreement(word["to"], {})
            agreement.merge(word["facts"])
            invitation = name, agreement, word["invites"], word.get("owner")
            merged = self._specs.merged(name)
            if joining.is_listed(agreement) and region not in self._specs.regions(name):
                return {"end": "refused", "why": "No GlobalTable asks for this replica any more"}
            try:
                if problem := joining.accept(self._context, *invitation, items, merged):
                    return {"end": "later", "why": problem.message}
            except DynamoDBError as error:
                return {"end": "refused" if error.http_status < 500 else "later", "why": str(error)}
        if found := self._context.replica(name, word["to"]):
            if "facts" not in word and found[1].get(f"member:{word['from']}") is None:
                return {"end": "later", "why": "It does not know this replica yet"}
            self._take(region, *found, word)
        if found := self._context.replica(name, word["to"]):
            return self._message(*found, found[1].member(word["from"]))
        return self._end(region, self._context.tables.get(name), word)

    def _end(self, region: str, table: Table | None, word: Members) -> Members:
        """Answer a message for a member that this Region does not have."""
        was_deleted = _was_deleted(self._context, word["table_id"])
        absent = {"end": "absent", "deleted": was_deleted, "namesake": table is not None}
        if table is None:
            return absent
        is_another = table.table_id != word["table_id"]
        if table.status == "DELETING":
            return absent if is_another else {"end": "deleting", "why": table.parted}
        # A table that was put back from a copy counts as another, if the sender's facts say so.
        may_be_put_back = not is_another and memberships.has_forgotten(table, word["added"])
        if may_be_put_back and "facts" not in word:
            return {"end": "later", "why": "It does not know this global table yet"}
        if (is_another or may_be_put_back) and "facts" in word and self._is_expected(region, word):
            if table.replication is None and not was_deleted:
                self._context.note_while_repeated(table, advice.not_replicated(region))
            return absent
        return absent if is_another else {"end": "parted", "why": table.parted}

    def _is_expected(self, region: str, word: Members) -> bool:
        """Return whether the sender counts on a member here, of a table that has been in use.

        A strong table without an ACTIVE member has taken no write, so its beginning just fails.
        """
        agreement = Agreement(word["to"], {})
        agreement.merge(word["facts"])
        me, sender = agreement.me, agreement.member(word["from"])
        if (me.region, sender.region) != (self._context.region, region):
            raise ValueError("it speaks for another Region")
        is_used = any(each.state >= State.ACTIVE for each in agreement.everyone())
        return is_used and State.INVITED < me.state < State.GONE

    def _answered(self, region: str, name: str, sent: Members, word: Members) -> None:
        found = self._context.replica(name, sent["from"])
        if found is None:
            return
        if "end" not in word:
            self._take(region, *found, word)
            return
        (table, agreement), end, why = found, word["end"], word.get("why")
        member, link = agreement.member(sent["to"]), self._context.links[sent["to"]]
        link.answers = {}
        has_left = member.state > State.ACTIVE and word.get("deleted") is True
        if end == "refused":
            logger.error("table %s gets no replica in %s: %s", name, region, why)
            if not table.strong:
                self._context.note_dropped(table, advice.refused(region, str(why)))
        if table.strong and end in ("absent", "deleting", "parted", "refused"):
            link.answers = {sent["digest"]: Answer.MISSING}
            strong_tables.receive_end(self._context, table, agreement, member, word)
        elif end in ("parted", "refused") or has_left:
            agreement.move(member.key, State.GONE)
            was_dropped = why == membership.ALONE
            is_told = was_dropped or why in advice.PARTINGS or member.state > State.ACTIVE
            is_forgotten = end == "parted" and member.state > State.INVITED and not is_told
            if was_dropped or is_forgotten:
                kind: MarkKind = SEPARATED if was_dropped else FORGOTTEN
                separation.note(agreement, member, kind, self._context.clock.now())
            reason = membership.GIVEN_UP if was_dropped else membership.ALONE
            self._context.save(table, agreement, reason)
        elif end == "absent":
            has_namesake = word.get("namesake") is True
            link.trouble = advice.replica_missing(table, region, has_namesake=has_namesake)
        elif end == "later":
            link.trouble = Problem("NotReady", str(why))

    def _take(self, region: str, table: Table, before: Agreement, word: Members) -> None:
        context, key, merged = self._context, word["from"], Agreement(before.own, before.facts)
        if before.is_gone(key):
            return
        merged.merge(word.get("facts", {}))
        if merged.member(key).region != region:
            raise ValueError("it speaks for another Region")
        answers = {word["digest"]: Answer.HAS_FILLED_US if word["filled"] is True else Answer.KNOWS}
        is_paused = word["paused"] is True
        if repair_rounds.is_too_old(before, merged):
            merged.move(merged.own, State.GONE)
            context.save(table, merged, membership.TOO_OLD)
        elif merged.facts != before.facts:
            context.save(table, merged)
        link = context.links[key]
        if answers != link.answers:
            context.news.set()
        link.answers, link.is_paused_there = answers, is_paused
        link.trouble, link.is_drained_there = None, word["drained"] is True


def _was_deleted(context: RegionsContext, table_id: str) -> bool:
    """Return whether this Region has deleted that table while it was whole."""
    deleted = context.deleted.values()
    for table in (*deleted, *context.tables.values()):
        if any(former.table_id == table_id for former in former_tables(table)):
            return True
    return any(
        table.table_id == table_id and table.deletion and not table.deletion.is_partly_lost
        for table in deleted
    )
