"""What a StoragePool adds to all its pods: identity, labels, annotations, variables, authorities.

Read by `storage_pool_resource.py`. Invariants: nothing here has a default, so a pool that says none
of it keeps its pods; what the operator itself sets on a pod cannot be said.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.resources.schema import (
    Boolean,
    Field,
    ListOf,
    Rule,
    Structure,
    Text,
    TextByName,
    object_name,
)

OWN_LABELS = tuple(
    label for label in naming.labels("", "") if not label.startswith(f"{naming.GROUP_LABEL}/")
)
OWN_VARIABLES = ("POD_IP", "POD_NAME", "STATOR_ZONE")

_NOT_OURS = Rule(
    f"self.all(key, !key.startsWith('{naming.GROUP_LABEL}/'))",
    f"keys that begin with {naming.GROUP_LABEL}/ are the operator's",
)


def _entry(default: str | None = None) -> Text:
    return Text("The entry.", 253, 1, r"^[-\w][-\w.]*$|^\.[-\w][-\w.]*$", default=default)


def _entry_of(kind: str) -> Structure:
    fields: dict[str, Field] = {
        "name": object_name(f"The {kind}."),
        "key": _entry(),
        "optional": Boolean("Whether pods start without it."),
    }
    return Structure(f"An entry of a {kind}.", fields, required=("name", "key"))


_VARIABLE = Structure(
    "A variable, as in a container.",
    {
        "name": Text(
            "Its name.",
            253,
            1,
            "^[A-Za-z_][A-Za-z0-9_]*$",
            rules=(
                Rule(
                    f"!(self in {list(OWN_VARIABLES)})",
                    f"the operator sets {', '.join(OWN_VARIABLES)}",
                ),
            ),
        ),
        "value": Text("Its value.", 4_096),
        "valueFrom": Structure(
            "Where its value is.",
            {"secretKeyRef": _entry_of("Secret"), "configMapKeyRef": _entry_of("ConfigMap")},
            rules=(
                Rule(
                    "has(self.secretKeyRef) != has(self.configMapKeyRef)",
                    "valueFrom has either secretKeyRef or configMapKeyRef",
                ),
            ),
        ),
    },
    required=("name",),
    rules=(
        Rule("!has(self.value) || !has(self.valueFrom)", "a variable has a value or valueFrom"),
    ),
)


def metadata_fields(pods: str) -> dict[str, Field]:
    """Return the members for labels and annotations. `pods` says whose they are."""
    not_own_labels = Rule(
        " && ".join(f"!('{label}' in self)" for label in OWN_LABELS),
        f"the operator sets the labels {', '.join(OWN_LABELS)}",
    )
    return {
        "podLabels": TextByName(f"Further labels of {pods}.", 32, 63, (_NOT_OURS, not_own_labels)),
        "podAnnotations": TextByName(f"Annotations of {pods}.", 32, 4_096, (_NOT_OURS,)),
    }


POD_FIELDS: dict[str, Field] = {
    "serviceAccountName": object_name(
        "The ServiceAccount of all pods, by which a cloud knows them. They get no token for the"
        " Kubernetes API."
    ),
    **metadata_fields("all pods"),
    "env": ListOf("Further environment variables of all pods.", _VARIABLE, 32, keys=("name",)),
    "caBundle": Structure(
        "Certificate authorities in PEM that pods trust besides the image's, such as that of the"
        " object store. Pods read them when they start.",
        {
            "configMapName": object_name("The ConfigMap that has them."),
            "secretName": object_name("The Secret that has them."),
            "key": _entry("ca.crt"),
        },
        rules=(
            Rule(
                "has(self.configMapName) != has(self.secretName)",
                "caBundle has either configMapName or secretName",
            ),
        ),
    ),
}
