"""The operator's roles name what it may do, one by one."""

from __future__ import annotations

from stator_operator.access.account_sync import ACCESS_KINDS
from stator_operator.backups.reconcile import BACKUP_KINDS
from stator_operator.install.access_rules import own_rules, served_rules
from stator_operator.kubernetes.kinds import KINDS
from stator_operator.pools.observe import CHILD_KINDS

RULES = [*served_rules(), *own_rules("stator-operator")]


def test_no_rule_is_for_all_of_anything() -> None:
    words = [word for rule in RULES for words in rule.values() for word in words]

    assert "get" in words
    assert "*" not in words


def test_what_is_watched_may_be_watched() -> None:
    own = "StoragePool", "Table", "GlobalTable", "Trigger", "Cache"
    for name in (*own, *BACKUP_KINDS, *ACCESS_KINDS, *CHILD_KINDS):
        kind = KINDS[name]
        verbs = {
            verb
            for rule in served_rules()
            if kind.group in rule["apiGroups"] and kind.plural in rule["resources"]
            for verb in rule["verbs"]
        }
        assert verbs >= {"get", "list", "watch"}, name


def test_of_leases_one_alone_may_be_changed() -> None:
    (change,) = [rule for rule in own_rules("this") if "update" in rule["verbs"]]

    assert change["resourceNames"] == ["this"]


def test_secrets_are_neither_listed_nor_watched() -> None:
    (rule,) = [rule for rule in RULES if "secrets" in rule["resources"]]

    assert rule["verbs"] == ["get", "create", "patch", "delete"]


def test_every_child_may_be_deleted_because_openshift_demands_that_for_a_change_of_owners():
    deletable = {it for rule in RULES if "delete" in rule["verbs"] for it in rule["resources"]}
    others = "Secret", "Certificate", "HorizontalPodAutoscaler", "Partition", "StoragePool", "Cache"

    assert {KINDS[each].plural for each in (*CHILD_KINDS, *others)} <= deletable


def test_pods_may_be_made_and_annotated_but_never_replaced() -> None:
    (rule,) = [rule for rule in RULES if "pods" in rule["resources"]]

    assert rule["verbs"] == ["get", "list", "watch", "create", "patch", "delete"]
