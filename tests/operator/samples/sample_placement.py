"""Members of a pool's spec that place its pods and expose its gateways."""

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
MACHINE = {"topologyKey": "kubernetes.io/hostname"}
FAST = {"key": "disk", "operator": "In", "values": ["nvme"]}
NAMED = {"key": "metadata.name", "operator": "In", "values": ["spare"]}
NEAR_SHOP = MACHINE | {"labelSelector": {"matchLabels": {"app": "shop"}}}
SCHEDULING = {
    "priorityClassName": "system-cluster-critical",
    "affinity": {
        "nodeAffinity": {
            REQUIRED: {
                "nodeSelectorTerms": [{"matchExpressions": [FAST]}, {"matchFields": [NAMED]}]
            }
        },
        "podAffinity": {PREFERRED: [{"weight": 5, "podAffinityTerm": NEAR_SHOP}]},
        "podAntiAffinity": {REQUIRED: [MACHINE]},
    },
    "topologySpreadConstraints": [MACHINE | {"maxSkew": 2, "whenUnsatisfiable": "DoNotSchedule"}],
}
LOAD_BALANCER = {
    "type": "LoadBalancer",
    "allowPlainHttp": True,
    "annotations": {"example.com/scheme": "internal"},
    "loadBalancerClass": "example.com/balancer",
    "loadBalancerSourceRanges": ["10.0.0.0/8"],
    "externalTrafficPolicy": "Local",
    "nodePorts": {"http": 30_008},
    "preferSameZone": False,
    "sessionAffinity": "ClientIP",
    "dnsNames": ["dynamodb.example.com", "*.db.example.com"],
}
INTERNAL = {
    "type": "LoadBalancer",
    "allowPlainHttp": True,
    "annotations": {"service.beta.kubernetes.io/aws-load-balancer-scheme": "internal"},
}
