"""What SDKs do not write into a form, and what XML cannot hold."""

from xml.etree import ElementTree

import orjson
import pytest

from stator_node.api.http.services.definitions import SERVICES
from stator_node.api.http.services.form import FormDialect

DIALECT = FormDialect(next(each for each in SERVICES if each.name == "monitoring"))


def test_a_list_is_in_the_order_of_its_numbers_and_not_of_its_fields():
    numbers = [str(each) for each in range(1, 12)]
    form = "&".join(f"AlarmNames.member.{each}={each}" for each in sorted(numbers))

    assert DIALECT.read(b"/", {}, f"Action=It&{form}".encode()) == ("It", {"AlarmNames": numbers})


@pytest.mark.parametrize("time", [b"00:01:00", b"00:01:00Z", b"02:01:00%2B02:00"])
def test_a_time_is_in_utc_unless_it_names_its_zone(time):
    assert DIALECT.read(b"/", {}, b"StartTime=1970-01-01T" + time)[1] == {"StartTime": 60}


def test_no_text_of_a_client_breaks_the_answer():
    answer = DIALECT.result("It", orjson.dumps({"Name": "</Name>&amp;]]>\r\n\0\uffff"}), b"id")

    assert (
        ElementTree.fromstring(answer.body).findtext(".//{*}Name")
        == "</Name>&amp;]]>\r\n\ufffd\ufffd"
    )
