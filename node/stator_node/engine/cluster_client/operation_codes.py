"""The numbers of the operations that pods and `stator cluster` request.

DO NOT REORDER OR REUSE: the numbers are on the wire (`transport/frame_format.py`).
"""

from __future__ import annotations

from enum import IntEnum


class OperationCode(IntEnum):
    PUT_ITEM = 1
    GET_ITEM = 2
    UPDATE_ITEM = 3
    DELETE_ITEM = 4
    QUERY = 5
    SCAN = 6
    BATCH_GET_ITEM = 7
    BATCH_WRITE_ITEM = 8
    PREPARE = 9  # from here to 15: `transactions/participant.py`
    DECIDE = 10
    FINISH = 11
    ABORT = 12
    FATE = 13
    READ_TOGETHER = 14
    AWAITED_TABLES = 15
    WRITE_ONCE = 16  # its body: `transactions/remembered_writes.py`
    AWAIT_INDEX = 17  # `routing/index_waits.py`
    IS_INDEXED = 21  # these three: `jobs/item_sinks.py`
    LOAD = 22
    BULK_PUT = 23
    PLAIN_PUT = 24  # bodies of these two: `operations/plain.py`
    PLAIN_GET = 25
    INDEX_WRITE = 26  # its body: `stator_core.model.feeds.index_entries`
    READ_CHANGES = 27  # its body: `feed_reading.py`
    ARCHIVE_CUT = 28  # with 52 and 53: `archive/node_requests.py`
    REPLICATE = 29  # with 54 and 55: `global_tables/node_requests.py`
    JOURNAL = 30  # its body: `replication/region_log_client.py`
    SEAL = 31  # `replicas/seals.py`
    SNAPSHOT_CHUNK = 32
    REPORT = 33
    CREATE_PARTITION = 34
    DESTROY_REPLICA = 35
    SPLIT = 36
    TRANSFER_LEADER = 37
    ADD_LEARNER = 38
    CHANGE_MEMBERS = 39
    DESCRIBE = 40
    JOIN = 41
    SEND_STATE = 43
    SCRUB = 44
    REBUILD = 45
    MOVE_CLOCK = 46  # its body: `clock.py`
    FREEZE = 47
    TAKE_OVER = 48
    REFUSE_MERGE = 49
    THAW = 50
    TABLES_GONE = 51
    ARCHIVE_SLICE = 52
    ARCHIVE_PROGRESS = 53
    REPLICATION_PROGRESS = 54
    REPLICATION_CONFLICTS = 55
    USAGE = 56  # `usage/delivery.py`
    CLAIM_UNITS = 57  # these two: `throttling/sharing.py`
    SHARE_UNITS = 58
    TRIGGERS = 59  # `triggers/node_requests.py`
    TASK = 61  # `jobs/task_requests.py`
    FIGURES = 62  # `metrics.py`
    TRACE = 63  # its body: `traced_call.py`
    CLUSTER_STATUS = 64
    CLUSTER_DRAIN = 65
    CLUSTER_REMOVE = 66
    CLUSTER_SPLIT = 67
    CLUSTER_TRANSFER = 68
    TABLE_OPERATION = 69  # its body: `remote_tables.py`
    CLUSTER_MERGE = 70
    CLUSTER_BACKUPS = 71
    CLUSTER_HOT = 72
    CLUSTER_FINALIZE = 73
    RAISE_FORMAT_LEVEL = 74  # `level_requests.py`
    SOURCE = 75  # `quorum_recovery/source/requests.py`
    CLUSTER_UNDELETE = 76
    CLUSTER_PURGE = 77
    CLUSTER_LOG_LEVEL = 78
    LOG_LEVEL = 79  # its body: `log_level/rounds.py`
    ACCOUNT = 80  # its body: `accounts/account_sync.py`
    WITH_EPOCH = 81  # its body: `system_partition/epochs.py`
    TELL_ADDRESSES = 82  # like JOIN, but removes no member
    BIRTH = 83  # its body: `birth_requests.py`
    SYSTEM_LEASE = 84  # from here to 88: `system_partition/messages.py`
    SYSTEM_CLAIM = 85
    SYSTEM_WRITE = 86
    SYSTEM_READ = 87
    SYSTEM_CATALOG = 88
    CLUSTER_CALLERS = 92
    AWAIT_QUESTION = 93  # `monitoring/callers/`
    ARCHIVE_COVERS = 96  # these four: `archive/node_requests.py`
    ARCHIVE_RELAY = 97
    ARCHIVE_SETTLE = 98
    ARCHIVE_CONFIRM = 99
    RUN_TICKET = 100  # these three: `ingestion/file_sinks.py`
    RUN_STAGE = 101
    RUN_INGEST = 102
    ARCHIVE_PROBE = 103  # `archive/node_requests.py`
    CACHE_WATCH = 104  # these two: `cache/messages.py`
    CACHE_TELL = 105
    CHECK_READ = 108  # these two: `features/checks/`
    CHECK_REPAIR = 109
    CLUSTER_CHECK = 110
    SEARCH_VECTORS = 112  # its body: `stator_core.features.vectors.search`
    TURN_ASK = 116  # these two: `turns/cluster_keeper.py`
    TURN_TELL = 117
    OFFER_SNAPSHOT = 118  # from here to 122: `snapshot_parts.py`
    SNAPSHOT_FILE = 119
    SNAPSHOT_END = 120
    SNAPSHOT_LOG = 121
    KEEP_LOG = 122
    FILE_CHUNK = 123  # `file_transport.py`
    NODE_HEALTH = 124  # `peer_health.py`
    VOLUME_MARK = 125  # `volume_watch.py`
    TIMINGS = 126  # `monitoring/timings.py`


NAMES: dict[int, str] = {
    OperationCode.PUT_ITEM: "PutItem",
    OperationCode.GET_ITEM: "GetItem",
    OperationCode.UPDATE_ITEM: "UpdateItem",
    OperationCode.DELETE_ITEM: "DeleteItem",
    OperationCode.QUERY: "Query",
    OperationCode.SCAN: "Scan",
    OperationCode.BATCH_GET_ITEM: "BatchGetItem",
    OperationCode.BATCH_WRITE_ITEM: "BatchWriteItem",
}
_NAMES: dict[int, str] = {
    **{code: code.name.title().replace("_", "") for code in OperationCode},
    OperationCode.PLAIN_PUT: NAMES[OperationCode.PUT_ITEM],
    OperationCode.PLAIN_GET: NAMES[OperationCode.GET_ITEM],
}


def name_of(operation: int) -> str:
    return _NAMES.get(operation, str(operation))
