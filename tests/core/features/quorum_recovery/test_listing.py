"""How a result names items."""

from core.features.quorum_recovery.surveys import MUSIC
from stator_core.features.quorum_recovery import listing
from stator_core.features.quorum_recovery.transactions import Touched
from stator_core.model.keys.keys import item_key

KEY = item_key(MUSIC, {name: {"S": "secret"} for name in MUSIC.key_names})


def test_a_key_is_listed_unless_its_table_has_an_encryption_key_of_its_own():
    touched, own = Touched(b"\x01", b"", KEY), MUSIC.changed(key_name="own")

    assert "secret" in listing.doubtful(MUSIC, touched)["Key"]
    assert "secret" in listing.damaged(MUSIC, KEY, KEY + b"\0", is_older=False)["Key"]
    assert "secret" not in str(listing.doubtful(own, touched))
    assert "secret" not in str(listing.damaged(own, KEY, KEY + b"\0", is_older=False))


def test_a_range_is_listed_by_its_ends():
    listed = listing.damaged(MUSIC, KEY[:12], KEY, is_older=True)

    assert (listed["Key"], listed["Outcome"]) == ("", "OLDER") and " to " in listed["LoggedAs"]
