"""Clients' CreateTable requests on Kubernetes, on record until their table is there.

An object may say less than the request: the CRDs of older versions drop its resource policy, key
and caps. If the change request ends after its object was made, the table is made from this record,
and so never without them.

    asked/ID   a record of `storage/records.py`: {"name": table, "body": request, "uid": object}
"""

from __future__ import annotations

from typing import Final

from stator_node.engine.storage.records import Record, Records

KIND: Final = "asked"


class Creations:
    """The CreateTable requests, by their change request's id. Every change raises StorageFailed."""

    def __init__(self, records: Records) -> None:
        self._records = records

    def note(self, change_request_id: str, name: str, body: Record) -> None:
        self._records.save({change_request_id: {"name": name, "body": body, "uid": None}})

    def withdraw(self, change_request_id: str) -> None:
        """Forget a refused change request. If an object was made even so, keep the body for it."""
        if change_request_id in self._records and self._records[change_request_id]["uid"] is None:
            self._records.save({change_request_id: None})

    def bind(self, change_request_id: str, uid: str) -> None:
        """Record that the object with this UID was made for the change request."""
        record = self._records.get(change_request_id)
        if record is not None and record["uid"] is None:
            self._records.save({change_request_id: record | {"uid": uid}})

    def body_of(self, uid: str) -> Record | None:
        """Return the CreateTable request for which this object was made, if there is one."""
        return next((each["body"] for each in self._records.values() if each["uid"] == uid), None)

    def forget(self, name: str) -> None:
        """Forget the requests for a table, because a table of this name exists now."""
        self._records.save({key: None for key, it in self._records.items() if it["name"] == name})
