"""A restore never writes into a table that exists."""

import pytest

from stator_core import errors
from stator_core.features.backups.requests.restore import check_target, parse_to_point, summary
from stator_core.model.tables.table import Fill
from support.table_bodies import ACCOUNT, NOW, REGION, active, create_body

TABLE = active(create_body())


@pytest.mark.parametrize(
    "fill, error, said",
    [
        (None, errors.TableAlreadyExistsException, "Music"),
        (Fill(), errors.TableAlreadyExistsException, "Music"),
        (Fill(summary(TABLE, "ARN", NOW)), errors.TableInUseException, "from backup: ARN"),
        (Fill(summary(TABLE, None, NOW)), errors.TableInUseException, f"from table: {TABLE.arn}"),
    ],
)
def test_a_target_is_refused_whatever_fills_it(fill, error, said):
    with pytest.raises(error, match=said):
        check_target(TABLE.changed(fill=fill), running=0)


def test_the_time_zero_is_not_taken_for_the_latest():
    body = {"SourceTableArn": TABLE.arn, "TargetTableName": "Copy", "RestoreDateTime": 0}

    assert parse_to_point(body, ACCOUNT, REGION) == ("Music", 0)
    with pytest.raises(errors.ValidationException, match="Both RestoreDateTime and"):
        parse_to_point(body | {"UseLatestRestorableTime": True}, ACCOUNT, REGION)
