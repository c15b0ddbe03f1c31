"""The certificates with which a pool's pods authenticate each other."""

from __future__ import annotations

from stator_operator.resources.schema import (
    OBJECT_NAME,
    Integer,
    Rule,
    Structure,
    Text,
    object_name,
)

CERTIFICATE_DAYS_DEFAULT = 90
CERTIFICATE_DAYS_MAX = 825

TLS = Structure(
    "How pods know each other: they speak with nobody who has no certificate of their authority.",
    {
        "issuedBy": Text(
            "Who makes the certificates: the Operator, with an authority of its own for each pool;"
            " CertManager; or None, and pods speak plainly, which is for trials."
            " It can change between Operator and CertManager while the pool serves.",
            values=("Operator", "CertManager", "None"),
            default="Operator",
            rules=(
                Rule(
                    "(self == 'None') == (oldSelf == 'None')",
                    "issuedBy cannot be changed to or from None, because pods with and without TLS"
                    " cannot reach each other",
                ),
            ),
        ),
        "issuer": Structure(
            "The issuer of cert-manager: one that gives ca.crt.",
            {
                "name": object_name("Its name."),
                "kind": Text(
                    "Issuer or ClusterIssuer, or another issuer's.",
                    63,
                    pattern="^[A-Za-z0-9]*$",
                    default="Issuer",
                ),
                "group": Text(
                    "The API group of its kind.",
                    253,
                    pattern=f"^({OBJECT_NAME})?$",
                    default="cert-manager.io",
                ),
            },
            required=("name",),
        ),
        "certificateDays": Integer(
            "For how many days a certificate is good. It is replaced when a third is left.",
            1,
            CERTIFICATE_DAYS_MAX,
            CERTIFICATE_DAYS_DEFAULT,
        ),
    },
    # The API server checks a default against the rules before it fills in the defaults within.
    default={"issuedBy": "Operator"},
    rules=(
        Rule(
            "(self.issuedBy == 'CertManager') == has(self.issuer)",
            "an issuer is named with issuedBy CertManager, and only with it",
            at=".issuer",
        ),
    ),
)
