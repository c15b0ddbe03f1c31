"""The encryption of a pool's volumes."""

from __future__ import annotations

from stator_operator.resources.schema import Rule, Structure, Text, object_name

# Fixed, so that whoever may make a pool cannot have any other directory of a machine mounted.
KMS_PATH = "/var/run/stator-kms"

ENCRYPTION = Structure(
    "Encrypts the volumes' data, but for sort keys. It can be added later, and then stays.",
    {
        "keysSecretName": object_name(
            "A Secret whose entry `keys` has the keys, 32 bytes a line in base64 or hex; the first"
            " wraps. `keys.NAME` is the key NAME of tables. Keep a copy outside the cluster."
        ),
        "kmsSocketName": Text(
            f"The socket of a KMS v2 plugin in {KMS_PATH} of each machine. It replaces the"
            " Secret. The namespace must allow hostPath volumes.",
            40,
            1,
            "^[a-z0-9][-a-z0-9._]*$",
        ),
        "oldKmsSocketName": Text(
            "The socket that kmsSocketName named before. It unwraps until the new plugin has"
            " wrapped all data keys.",
            40,
            1,
            "^[a-z0-9][-a-z0-9._]*$",
        ),
    },
    rules=(
        Rule(
            "has(self.keysSecretName) || has(self.kmsSocketName)",
            "encryption needs keysSecretName or kmsSocketName",
        ),
        Rule(
            "!has(oldSelf.keysSecretName)"
            " || has(self.keysSecretName) && self.keysSecretName == oldSelf.keysSecretName",
            "keysSecretName stays: change the keys in the Secret",
        ),
        Rule(
            "has(self.kmsSocketName) || !has(oldSelf.kmsSocketName)",
            "kmsSocketName cannot be removed",
        ),
        Rule(
            "!has(oldSelf.kmsSocketName) || !has(self.kmsSocketName)"
            " || self.kmsSocketName == oldSelf.kmsSocketName"
            " || has(self.oldKmsSocketName) && self.oldKmsSocketName == oldSelf.kmsSocketName",
            "to change kmsSocketName, give its present value as oldKmsSocketName",
        ),
        Rule(
            "has(self.kmsSocketName) || !has(self.oldKmsSocketName)",
            "oldKmsSocketName needs kmsSocketName",
        ),
    ),
)
