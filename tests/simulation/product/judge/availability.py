"""The clause about requests that were not served. Each needs a cause that the manual names.

A fault excuses only what it can reach. One within a single zone of a pool does so only for the
seconds that `docs/reference/failures.md` states. A step that is not listed here, such as the
procedure for a disaster, excuses nothing by itself: it names each of its faults with `Run.harm`.

A 500, a 503, a lost connection, and two seconds for one small item all count as not served. A fault
counts for ten more seconds after its end, and a lost copy for the rest of the run. A fault in any
Region excuses the requests of strong tables while it lasts. So does a fault within one zone for its
pool, if the network is lossy too. A disaster excuses requests in its Region, strong tables, and
errors that name a Region, until the pool is recovered or replaced.
"""

import re
from math import inf

from simulation.promise import PromiseBroken
from stator_node.engine.cluster_client.catalog_copy import NO_CATALOG

RETURN_SECONDS = 10.0  # after a fault, until its victims have started, reconnected and caught up
ELECTION_SECONDS = 2.0
STRONG_ELECTION_SECONDS = 3.0
RECONNECT_SECONDS = 2.0  # until a broken or refused connection is made again
WITNESS_SECONDS = 5.0  # instead, where a remaining replica may be receiving a snapshot
UNDONE_MERGE_SECONDS = 3.0
SLOW_DISK_SECONDS = 5.0  # until its node hands over its leads
SUPERVISOR_SECONDS = 4.0  # more, until another supervisor leads
# For how long a fault within one zone may disturb requests.
OF_ONE_ZONE = {
    **dict.fromkeys(("crash", "crash_zone", "crash_supervisor", "freeze"), ELECTION_SECONDS),
    **dict.fromkeys(("fall_behind", "lose_node", "lose_disk", "isolate"), ELECTION_SECONDS),
    **dict.fromkeys(("terminate", "wrong_clock", "slow_disk", "full_disk"), 0.0),
    "lose_supervisors_disk": ELECTION_SECONDS,
    "damage_item": 0.0,
    "delay_a_decision": ELECTION_SECONDS,  # as for any crash
    "failing_disk": 5.0 + ELECTION_SECONDS,  # An idle node syncs every five seconds.
    "failing_sync": 0.0,
    "hanging_disk": 5.0 + 5.0,
    "cut_some_links": 10.0,
}
OF_ONE_REGION = ("crash_everything", "lose_majority", "stall_partition", "key_outage", "kms_outage")
OF_ONE_REGION += ("end_stream_amid_locks", "lose_leader_after_move", "return_amid_repair")
OF_ONE_REGION += ("delete_primary_amid_locks", "damage_last_copy", "interrupt_a_creation")
OF_THE_STORE = ("store_outage", "store_cut")
OF_ALL_LINKS = ("lost packets", "broken connections")
LOSING_A_NODE = ("lose_node", "lose_disk")
COSTING_A_COPY = (*LOSING_A_NODE, "damage_item")  # which may be missing for good
OF_ITEMS = re.compile(r"(Batch|Transact)?(Get|Put|Update|Delete|Write)Items?$|Query|Scan|.*Execute")
READS = ("GetItem", "BatchGetItem", "Query", "Scan")
NAMES_A_REGION = re.compile(r"Region \w+-\w+-\d|the other Regions have been asked|not all joined")
KEY_FAILS = "The KMS of the table's key fails"
# The texts of a 503 that needs no fault, each with the page that documents it, and the seconds
# for which the server must have tried.
DOCUMENTED = {
    "is being loaded into memory": ("vectors/search.md", 0.0),
    "strongly consistent table are being deleted": ("reference/errors.md", 0.0),
    "archive is still being read": ("reference/failures.md", 4.0),
}
UNCONFIRMED = "since the server or supervisor started"
UNCONFIRMED_SECONDS = 12.0  # from when a supervisor begins to lead, says `backups/reference.md`


def requests_are_served(run):
    first_used = run.client.first_used
    strong = {each.name: first_used.get(each.name, inf) for each in run.tables if each.is_strong}
    faults, has_witnesses = run.faults + run.harms, "log_entries_kept" in run.plan.limits
    for each in run.client.unserved:
        if not is_excused(each, faults, strong, has_witnesses=has_witnesses):
            during = [(name, it) for name, it in run.faults if _overlaps(it, each)]
            cause = "despite two sound zones" if during else "without a fault"
            raise PromiseBroken(f"a request is not served {cause}: {each}, during {during}")


def is_excused(request, faults, strong, *, has_witnesses=False):
    """`strong` has the names of the strong tables, each with when clients began to use it."""
    if _is_documented(request, strong):
        return True
    needs_regions = bool(request.tables & strong.keys() or NAMES_A_REGION.search(request.text))
    present, lost = [], []
    for name, fault in faults:
        victims = [each for each in fault.victims if needs_regions or _is_needed(each, request)]
        if name in COSTING_A_COPY and fault.began <= request.ended:
            lost += victims
        if _explains(name, fault, request, victims, needs_regions):
            return True
        if victims and name in OF_ONE_ZONE and _overlaps(fault, request):
            present.append((name, fault, victims))
    hit = [each for _, _, victims in present for each in victims]
    is_lossy = any(
        name in OF_ALL_LINKS and _overlaps(it, request, RECONNECT_SECONDS) for name, it in faults
    )
    if hit and (is_lossy or not _can_do_without(hit + lost, request)):
        return True
    return any(
        _disturbs(request, _struck_at(name, fault), _seconds_of(name, victims, has_witnesses))
        for name, fault, victims in present
    )


def _is_documented(request, strong):
    if request.status == 200:  # A new strong table first elects the leader of its log.
        first_uses = [strong[each] for each in request.tables & strong.keys()]
        return any(request.late_at < each + STRONG_ELECTION_SECONDS for each in first_uses)
    return request.status == 503 and any(
        text in request.text and request.ended >= request.began + seconds
        for text, (_, seconds) in DOCUMENTED.items()
    )


def _explains(name, fault, request, victims, needs_regions):
    """Judge a fault that is not within one zone. `victims` are those that the request needs."""
    status, text, seconds_after = request.status, request.text, RETURN_SECONDS
    match name:
        case "start" if request.gateway in victims:
            fits, seconds_after = "does not listen" in text or NO_CATALOG in text, 0.0
        case "start":
            fits, seconds_after = victims and "cannot be reached" in text, RECONNECT_SECONDS
        case "new leader":
            fits, seconds_after = victims and UNCONFIRMED in text, UNCONFIRMED_SECONDS
        case "lost packets":
            fits, seconds_after = status == 200, RECONNECT_SECONDS
        case "broken connections":
            is_doubtful = "may or may not" in text and request.operation not in READS
            fits = status in (None, 200) or is_doubtful or needs_regions
            seconds_after = RECONNECT_SECONDS
        case "slow_disk":
            is_early = request.late_at < fault.began + SLOW_DISK_SECONDS
            fits = victims and is_early and status == 200 and request.operation not in READS
        case "damaged leader":
            fits, seconds_after = victims and status == 500 and "may or may not" in text, 0.0
        case "unsupervised merge":
            fits = victims and fault.table in request.tables and status in (200, 503)
            seconds_after = UNDONE_MERGE_SECONDS
        case "undone merge":
            fits, seconds_after = victims and fault.table in request.tables and status == 200, 0.0
        case "destroyed key":
            fits = status == 503 and KEY_FAILS in text and fault.table in request.tables
        case "longest as JSON":  # One such write with its change record reaches a bound.
            fits, seconds_after = victims and status == 503 and "wait for a disk" in text, 0.0
        case "audit_outage":
            fits = status == 503 and "cannot be put on record" in text
        case "cut_regions":
            fits = needs_regions
        case _ if name in OF_THE_STORE:
            fits = victims and not OF_ITEMS.match(request.operation)
        case _:
            fits = victims and name in OF_ONE_REGION
    return fits and _overlaps(fault, request, seconds_after)


def _overlaps(fault, request, seconds_after=RETURN_SECONDS):
    return fault.began <= request.ended and request.began < fault.ended + seconds_after


def _is_needed(process, request):
    if not request.region.has(process):
        return False
    is_control = process.command == "supervisor" and not OF_ITEMS.match(request.operation)
    return process is request.gateway or process.command == "node" or is_control


def _can_do_without(victims, request):
    """Whether they lie in one zone of the request's pool, and others can take their place."""
    region = request.region
    if request.gateway in victims or not all(map(region.has, victims)):
        return False
    has_supervisor = any(each not in victims for each in region.processes("supervisor"))
    return has_supervisor and len({each.zone for each in victims if each.command == "node"}) < 2


def _seconds_of(name, victims, has_witnesses):
    seconds = OF_ONE_ZONE[name]
    if seconds and has_witnesses:
        seconds = max(seconds, WITNESS_SECONDS)
    if any(each.command == "supervisor" for each in victims):
        return seconds + SUPERVISOR_SECONDS if seconds else inf
    return seconds


def _struck_at(name, fault):
    """A step that costs a copy first waits for one to spare."""
    return fault.ended if name in COSTING_A_COPY else fault.began


def _disturbs(request, since, seconds):
    """A request that is sent in that time may fail. One that was held back is answered after it."""
    disturbed_at = request.late_at if request.status == 200 else request.began
    return bool(seconds) and disturbed_at < since + seconds
