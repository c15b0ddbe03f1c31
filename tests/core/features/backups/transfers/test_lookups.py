"""ARNs and pages of exports and imports."""

import pytest

from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.backups.transfers.lookups import described_arn, list_exports, list_imports
from stator_core.model.tables.arn import dated_arn
from support.backups.file_rows import TABLE

ACCOUNT = "0" * 12
ARNS = [dated_arn(TABLE.arn, "export", second, "5c1d90ae") for second in range(12)]
ALL = [{"ExportArn": a, "ImportArn": a, "TableArn": TABLE.arn, "TableId": "id"} for a in ARNS]


def exports(table=TABLE, **body):
    return list_exports(body, ALL, {table.name: table}, ACCOUNT)


def imports(**body):
    return list_imports(body, ALL, ACCOUNT)


@pytest.mark.parametrize(
    "ask,member,arn",
    [(exports, "ExportSummaries", "ExportArn"), (imports, "ImportSummaryList", "ImportArn")],
)
def test_pages_have_ten_entries_the_newest_first(ask, member, arn):
    first = ask(TableArn=TABLE.arn)
    second = ask(NextToken=first["NextToken"])

    assert [each[arn] for each in first[member] + second[member]] == ARNS[::-1]
    assert len(first[member]) == 10 and "NextToken" not in second
    with pytest.raises(ValidationException, match="Provided nextToken is invalid: 00"):
        ask(NextToken="0" * 112)
    with pytest.raises(ValidationException, match="less than or equal to 25"):
        ask(MaxResults=26, PageSize=26)


def test_a_table_has_only_its_own():
    assert exports(TABLE.changed(table_id="new"), TableArn=TABLE.arn) == {"ExportSummaries": []}
    assert exports(TableArn=TABLE.arn + "2") == {}
    assert imports(TableArn=TABLE.arn + "2") == {"ImportSummaryList": []}


def test_wrong_arns():
    with pytest.raises(ValidationException, match="Invalid Import ARN"):
        described_arn({"ImportArn": ARNS[0]}, "import", ACCOUNT)
    with pytest.raises(ValidationException, match="Invalid Export ARN"):
        described_arn({"ExportArn": ARNS[0] + "0"}, "export", ACCOUNT)
    with pytest.raises(AccessDeniedException):
        described_arn({"ExportArn": ARNS[0]}, "export", "1" * 12)
