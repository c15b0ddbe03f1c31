"""Ids and documents. tests/cluster/features/test_search_index.py gives them to a real index."""

import itertools

import orjson
import pytest

from stator_core.features.triggers.records import Record
from stator_core.features.triggers.search_documents import document_of, id_of, is_current
from stator_core.model.values import number_set_order


def name(*texts):
    return id_of({f"k{at}": {"S": each} for at, each in enumerate(texts)})


def test_ids_stay_as_people_s_indexes_have_them():
    assert name("auth0|7\\") == "auth0|7\\"
    assert name("USER#1", "a|b\\") == "USER#1|a|b\\"
    assert name("a|b\\", "c") == "a\\|b\\\\|c"
    assert id_of({"z": {"N": "-1.5"}, "a": {"B": "AP8="}}) == "-1.5|AP8="
    assert name("a" * 511) == "a" * 511
    assert name("a" * 512) == "a" * 448 + (
        "471be6558b665e4f6dd49f1184814d1491b0315d466beea768c153cc5500c836"
    )


def test_no_two_keys_share_an_id_whatever_they_have_of_the_separator_and_its_escape():
    texts = ["".join(it) for size in (1, 2, 3) for it in itertools.product("a|\\", repeat=size)]
    keys = list(itertools.product(texts, repeat=2))

    assert len({name(*each) for each in keys}) == len(keys)


@pytest.mark.parametrize("letter", ["a", "|", "é", "€", "😀"])
def test_long_keys_fit_and_differ_even_from_a_key_that_is_another_s_id(letter):
    texts = [
        start + letter * size for start in ("", "x") for size in (127, 170, 255, 511, 512, 513)
    ]
    texts += [name(each) for each in texts if name(each) != each]

    for ids in ([name(it) for it in texts], [name(it, "s") for it in texts]):
        assert len(set(ids)) == len(set(texts))
        assert max(len(each.encode()) for each in ids) == 512


def test_a_document_is_plain_json_with_all_digits():
    digits = "1234567890123456789.0123456789012345678"
    item = {
        "n": {"N": digits},
        "m": {"M": {"_id": {"L": [{"NULL": True}, {"BOOL": False}, {"B": "AP8="}]}}},
        "sets": {"L": [{"NS": ["10", "-1", "2.5"]}, {"SS": ["a\n"]}, {"BS": ["AA=="]}]},
    }

    assert orjson.dumps(document_of(item)).decode() == (
        f'{{"n":{digits},"m":{{"_id":[null,false,"AP8="]}},"sets":[[-1,2.5,10],["a\\n"],["AA=="]]}}'
    )


def test_names_like_the_index_s_own_get_an_underscore_and_stay_apart():
    names = "id", "_id", "__id", "_version", "_deleted", "__typename"

    made = document_of({each: {"S": each} for each in names})

    assert list(made) == ["id", "__id", "___id", "__version", "_deleted", "__typename"]


def test_a_record_is_current_while_the_item_is_as_it_shows():
    item = lambda: {"pk": {"S": "a"}, "set": {"NS": ["1", "2", "10", "30"]}}
    number_set_order.reorder(shown := item())
    put, removal = (
        Record(0, "", "", "", orjson.dumps({"dynamodb": each}))
        for each in ({"NewImage": shown}, {})
    )

    assert shown != item()
    assert is_current(put, item()) and is_current(removal, None)
    assert not is_current(put, None) and not is_current(removal, item())
    assert not is_current(put, item() | {"more": {"N": "1"}})
