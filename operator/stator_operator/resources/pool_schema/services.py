"""The Services at which clients and other Regions reach the gateways."""

from __future__ import annotations

from typing import Final

from stator_operator.resources.schema import (
    Boolean,
    Field,
    Integer,
    ListOf,
    Rule,
    Structure,
    Text,
    TextByName,
)

_DNS_LABEL = "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
_NODE_PORT = Integer("Its port on the nodes. Without it, Kubernetes chooses.", 1, 65_535)
_EXPOSURE: dict[str, Field] = {
    "type": Text(
        "Its type.", values=("ClusterIP", "NodePort", "LoadBalancer"), default="ClusterIP"
    ),
    "annotations": TextByName("Its annotations, as load balancers read them.", 32, 1_024),
    "loadBalancerClass": Text("The implementation of its load balancer.", 317, 1),
    "loadBalancerSourceRanges": ListOf(
        "Who a load balancer lets in.", Text("A range, such as 10.0.0.0/8.", 64, 1), 64
    ),
}
# AWS's controller takes a Service without a class only if it is created as a LoadBalancer. One
# whose type changes later goes to EKS's older controller, which ignores this annotation.
_AWS: Final = "service.beta.kubernetes.io/aws-load-balancer"
SCHEME_NEEDS_CLASS: Final = Rule(
    "self.type != 'LoadBalancer' || has(self.loadBalancerClass) || !has(self.annotations)"
    f" || !('{_AWS}-scheme' in self.annotations) || self.annotations['{_AWS}-scheme'] != 'internal'"
    f" || '{_AWS}-type' in self.annotations && self.annotations['{_AWS}-type'] == 'external'"
    f" || '{_AWS}-internal' in self.annotations",
    "EKS may make this load balancer public: set loadBalancerClass to service.k8s.aws/nlb, or in"
    " Auto Mode to eks.amazonaws.com/nlb",
)
_DNS_NAME = Text(
    "A DNS name, such as dynamodb.example.com or *.example.com.",
    253,
    1,
    rf"^(\*\.)?({_DNS_LABEL}\.)*[a-z]([-a-z0-9]{{0,61}}[a-z0-9])?$",
    rules=(
        # Pools may share an issuer, and then only these names tell their pods apart.
        Rule(
            "!self.matches('-storage[.][^.]+[.]svc$') && !self.endsWith('.region.stator')",
            "pools and Regions authenticate their pods by such a name: choose another",
        ),
    ),
)

REGION_SERVICE = Structure(
    "The Service POOL-region, at whose port 8002 other Regions reach the gateways.",
    {**_EXPOSURE, "nodePort": _NODE_PORT},
    rules=(SCHEME_NEEDS_CLASS,),
    default={},
)

GATEWAY_SERVICE = Structure(
    "The Service POOL-gateway, which clients connect to. A change restarts no pod.",
    {
        **_EXPOSURE,
        "allowPlainHttp": Boolean(
            "Whether a NodePort or LoadBalancer may serve clients without TLS, as behind a load"
            " balancer that ends TLS itself. Without it, they need gateway.tlsSecretName."
        ),
        "externalTrafficPolicy": Text(
            "With Local, gateways see the addresses of clients outside the cluster.",
            values=("Cluster", "Local"),
        ),
        "nodePorts": Structure("Its ports on the nodes.", {"http": _NODE_PORT, "grpc": _NODE_PORT}),
        "preferSameZone": Boolean(
            "Whether clients stay in their own zone while it has a gateway. Without it, true."
        ),
        "sessionAffinity": Text(
            "With ClientIP, a client keeps its gateway, and so finds its own writes in indexes even"
            " if its zone has several. A new gateway then gets only new clients.",
            values=("None", "ClientIP"),
        ),
        "dnsNames": ListOf(
            "Further names in the certificate POOL-tls.", _DNS_NAME, 32, is_set=True
        ),
    },
    rules=(
        Rule(
            "self.type == 'LoadBalancer'"
            " || !has(self.loadBalancerClass) && !has(self.loadBalancerSourceRanges)",
            "loadBalancerClass and loadBalancerSourceRanges need the type LoadBalancer",
        ),
        Rule(
            "self.type != 'ClusterIP' || !has(self.nodePorts) && !has(self.externalTrafficPolicy)",
            "nodePorts and externalTrafficPolicy need the type NodePort or LoadBalancer",
        ),
        SCHEME_NEEDS_CLASS,
    ),
)
