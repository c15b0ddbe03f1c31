"""The outside services that a pool may call, and the patterns of their URLs."""

from __future__ import annotations

from stator_operator.resources.schema import ListOf, Rule, Structure, Text, object_name

# What a pod would refuse to start with is refused here, and so is `$`, which a kubelet expands.
PORT_PATTERN = (
    "[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]"
)
ORIGIN_PATTERN = rf"https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:({PORT_PATTERN}))?"
URL_PATTERN = rf"^{ORIGIN_PATTERN}(/[-\w./~%]*)?$"
_HOST = ORIGIN_PATTERN.removeprefix("https?://")
_QUEUE = (
    rf"s[nq]s\+{ORIGIN_PATTERN}/[0-9]{{12}}/[-\w]{{1,256}}(\.fifo)?(\?region=[-a-z0-9]{{1,40}})?"
)
QUEUE_PATTERN = f"^{_QUEUE}$"
TARGET_PATTERN = rf"^((opensearch|sns|sqs)\+https?|s3)://{_HOST}(/[-\w.=/]*)?"  # no query yet
FUNCTIONS = ListOf(
    "Functions that mappings of Lambda's API and alarms' actions may call. Trigger objects need"
    " none. A change restarts the supervisors.",
    Structure(
        "A function.",
        {
            "name": Text("Its FunctionName.", 64, 1, "^[-\\w]+$"),
            "url": Text(
                "What answers Lambda's Invoke. Without a path, Lambda's for this name. Or a queue"
                " or topic: sqs+https://HOST/ACCOUNT/NAME, sns+https://HOST/ACCOUNT/NAME.",
                512,
                pattern=f"{URL_PATTERN}|{QUEUE_PATTERN}",
            ),
            "credentialsSecretName": object_name(
                "For a queue or topic, a Secret as that for Kinesis, perhaps with a ca.crt."
                " No supervisor starts without it."
            ),
        },
        required=("name", "url"),
        rules=(
            Rule(
                "self.url.startsWith('http') != has(self.credentialsSecretName)",
                "a queue or topic needs credentialsSecretName, and no other function has one",
            ),
        ),
    ),
    items_max=100,
    keys=("name",),
)
ALLOWED_TARGETS = ListOf(
    "Where ScheduledExports may write, and Triggers may send besides their namespace's Services.",
    Text(
        "A URL, allowed with all below it, such as opensearch+https://HOST or s3://BUCKET/A.",
        512,
        pattern=f"{TARGET_PATTERN}$",
    ),
    items_max=100,
    is_set=True,
)
KINESIS = Structure(
    "The Kinesis that tables' destinations send to. A change restarts the supervisors.",
    {
        "endpoint": Text(
            "Its URL, such as https://kinesis.us-east-1.amazonaws.com.",
            512,
            pattern=f"^{ORIGIN_PATTERN}/?$",
        ),
        "credentialsSecretName": object_name(
            "A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN."
            " No supervisor starts without them."
        ),
    },
    required=("endpoint", "credentialsSecretName"),
)
