"""IAM's quotas."""

from stator_core.features.access.accounts import rules
from support.access.accounts import FULL_ACCESS, create, document, refused


def test_counts_are_bounded(iam):
    user = create(iam, "User")
    for number in range(rules.ATTACHED_MAX):
        iam.AttachUserPolicy(**user, PolicyArn=iam.policy(f"p{number}"))
    with refused("LimitExceeded", "PoliciesPerUser"):
        iam.AttachUserPolicy(**user, PolicyArn=FULL_ACCESS)
    for number in range(rules.GROUPS_OF_USER_MAX):
        iam.AddUserToGroup(**user, **create(iam, "Group", f"g{number}"))
    with refused("LimitExceeded", "GroupsPerUser"):
        iam.AddUserToGroup(**user, **create(iam, "Group"))
    iam.TagUser(**user, Tags=[{"Key": str(it), "Value": ""} for it in range(rules.TAGS_MAX)])
    with refused("LimitExceeded"):
        iam.TagUser(**user, Tags=[{"Key": "more", "Value": ""}])
    for number in range(rules.COUNT_MAX["providers"]):
        iam.CreateOpenIDConnectProvider(Url=f"https://{number}.example")
    with refused("LimitExceeded", "ProvidersPerAccount"):
        iam.CreateOpenIDConnectProvider(Url="https://more.example")


def test_inline_policies_count_together_and_without_white_space(iam):
    user = create(iam, "User")
    padding = rules.INLINE_CHARACTERS_MAX["users"] // 2 - len(document(Sid="").replace(" ", ""))
    half = document(Sid="x" * padding).replace(" ", " \n\t")
    for name in "ab":
        iam.PutUserPolicy(**user, PolicyName=name, PolicyDocument=half)

    with refused("LimitExceeded"):
        iam.PutUserPolicy(**user, PolicyName="b", PolicyDocument=half.replace("x", "xx", 1))
