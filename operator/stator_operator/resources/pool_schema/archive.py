"""The object store of backups and point-in-time recovery."""

from __future__ import annotations

from stator_operator.resources.schema import Integer, Structure, Text, object_name

ARCHIVE = Structure(
    "The object store of backups and point-in-time recovery, also that of exports and imports.",
    {
        "url": Text(
            "Bucket and prefix: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX.",
            512,
            pattern="^(s3|gs|az)://[a-z0-9][-a-z0-9._]{1,61}[a-z0-9](/[-\\w][-\\w.]*)*/?$",
        ),
        "endpoint": Text(
            "The store's address, where it is not the cloud's own.",
            512,
            pattern="^https?://[^\\s/@]+(/\\S*)?$",
        ),
        "region": Text("The bucket's region.", 64, 1),
        "credentialsSecretName": object_name(
            "A Secret with entries such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY."
        ),
        "keysSecretName": object_name(
            "A Secret whose entry `keys` has the keys that encrypt the archive, 32 bytes a line in"
            " base64 or hex. Keep a copy outside the cluster: nothing is restored without them."
        ),
        "intervalSeconds": Integer(
            "How often the latest writes are uploaded. This is the recovery point objective (RPO)"
            " for a lost pool: it loses the writes of this long, and of the upload under way."
            " Without it, the pool keeps the interval that it began with: 5 for a new one."
            " A change restarts the supervisors.",
            1,
            5,
        ),
    },
    required=("url", "keysSecretName"),
)
