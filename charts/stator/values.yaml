# What `helm install` takes; docs/reference/chart.md adds notes.

image:
  # The project's image, as the nodes can get it: see the Dockerfile.
  repository: localhost/stator
  # Without one, the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets, also for the pods of pools.
  pullSecrets: []

# The release whose upgrade may stop each pool for about a minute: docs/production/upgrade.md.
# It allows no other release's stop, so it can stay.
allowStopFor: ""

operator:
  # One works, by a Lease; others wait for it in other zones. Tables change only while one works.
  replicas: 2
  # The namespaces that are served. Empty: all of the cluster.
  namespaces: []
  resyncSeconds: 60
  workers: 4
  # debug, info, warning or error. Empty: info.
  logLevel: ""
  # The latest that a pod sees a changed Secret: steps of a change of authority lie so far apart.
  secretSpreadSeconds: 3600
  # How long all partitions must be whole before the next pod is restarted or replaced.
  settledSeconds: 20
  # The group that owns volumes; `none` where the cluster chooses one, as OpenShift does.
  volumeGroup: 65532
  resources:
    requests:
      cpu: 25m
      memory: 160Mi
    limits:
      memory: 512Mi
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # Without any, the operators prefer different zones and machines.
  topologySpreadConstraints: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}

serviceAccount:
  create: true
  # Without one, made of the release's name.
  name: ""
  annotations: {}

rbac:
  # Roles of the operator. Without them somebody else must give it what `access_rules.py` says.
  create: true
  # Stator's objects for whoever may view, edit or administer a namespace.
  userRoles: true

definitions:
  # Bring the CustomResourceDefinitions up to date, before everything else, at install and upgrade.
  upgrade: true
  # Without any, the operator's.
  resources: {}
  # Of the Job's pod. Unless these say otherwise, it asks Istio and Linkerd for no sidecar.
  podAnnotations: {}
  podLabels: {}

deletionProtection:
  # Refuse to delete tables that say `deletionProtectionEnabled`, pools that have tables, the
  # namespaces of both and of retained tables' own volumes, and the CRDs.
  enabled: true

pool:
  # A first StoragePool, in the release's namespace.
  enabled: true
  name: default
  # `helm uninstall`, Argo CD and Flux leave the pool, and its pods go on serving.
  # With false they delete it, even if it has tables. Its volumes stay.
  keep: true
  # Its AccessPolicies and AccessRoles by name: a policy's document, a role's spec.
  policies: {}
  roles: {}
  #   shop: {serviceAccounts: [shop/web], policies: [AmazonDynamoDBReadOnlyAccess]}
  # A ServiceAccount for its pods: spec.serviceAccountName, or else NAME-pods.
  serviceAccount:
    create: false
    annotations: {}
    #   eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/stator
  # The rest is a StoragePool's spec. Without `zones`, the first three in which its pods may run.
  spec:
    volume:
      size: 10Gi
    # Whether requests over a table's units are throttled. Unless it is said here, a new pool does,
    # and one that is there keeps its setting. `helm template` cannot tell, and leaves it off.
    # enforceCapacity: true
    # How long a deleted table can be undeleted. 0 keeps none.
    # keepDeletedSeconds: 86400
    # Storage pods follow load and data, and gateways their CPU time, within these bounds.
    # autoScaling: {minPodsPerZone: 1, maxPodsPerZone: 10}
    # gateway:
    #   replicas: 3  # Without it, a new pool has one for each zone.
    #   autoScaling: {minReplicas: 3, maxReplicas: 20}
    #   tlsSecretName: default-tls  # A Service that leaves the cluster needs TLS.
    #   service: {type: LoadBalancer, dnsNames: [dynamodb.example.com]}
    #   shutdownDelaySeconds: 30
    # A ResourceQuota may demand limits in `resources`, `gateway.resources` and `supervisor.resources`.
    # docs/production/sizing.md has the pods' sizes.
    # Where pods run. A term without a labelSelector counts the pods of the same component.
    # priorityClassName: database
    # topologySpreadConstraints:
    #   - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}
    # Backups need an archive. Make both Secrets yourself, and keep a copy of the keys elsewhere.
    # archive:
    #   url: s3://BUCKET/PREFIX
    #   credentialsSecretName: store-credentials
    #   keysSecretName: archive-keys
    #   intervalSeconds: 5  # The RPO for a lost pool: 1 to 5. A shorter one costs more requests.
    # Links to other zones and Regions use zstd streams, unless this is false.
    # linkCompression: false
    # What all pods get, as a cloud's identity or a store with a private authority needs it.
    # podLabels: {azure.workload.identity/use: "true"}
    # podAnnotations: {}
    # env: [{name: AZURE_STORAGE_ACCOUNT_NAME, value: backups}]
    # caBundle: {configMapName: store-ca}
    # Where the cluster's network mishandles NetworkPolicies, the pool can do without its own.
    # networkPolicy: {enabled: false}
    # In a dual-stack cluster, serve clients and Regions in both families.
    # ipFamilyPolicy: PreferDualStack
    # Encryption at rest. Make the Secret yourself, and keep a copy elsewhere. Once set, it stays.
    # encryption:
    #   keysSecretName: encryption-keys
    # Global tables need a Region. Make the Secret of its certificate yourself.
    # region:
    #   name: eu-west-1
    #   tlsSecretName: region-tls
    #   service: {type: LoadBalancer}
    # Metrics and traces are pushed to a collector that is named here.
    # telemetry:
    #   otlpEndpoint: http://collector.monitoring:4318
    #   traceSampleRatio: 0.001
    # slowRequestSeconds: 0.5
    # logLevel: info
    # What mappings of Lambda's API and alarms' actions may call. Trigger objects need none.
    # functions:
    #   - {name: mail, url: "http://mail.shop.svc:8080"}
    # Where ScheduledExports may write, and Triggers may send besides their namespace's Services.
    # allowedTargets: ["opensearch+https://search.example", "s3://lake/changes"]
    # Where tables' Kinesis destinations send. The Secret has AWS_ACCESS_KEY_ID and so on.
    # kinesis:
    #   endpoint: https://kinesis.us-east-1.amazonaws.com
    #   credentialsSecretName: kinesis
    # Who did what is put on record in this table; with `audit: {}`, in the gateways' logs.
    # audit:
    #   table: audit
    #   data: [writes, refusals]

console:
  # A console for the first pool, without TLS. `kubectl stator console` needs none.
  enabled: false
  # The DNS names by which browsers come, such as that of an Ingress.
  allowedHosts: []
  # Without any: 20m, 96Mi to 512Mi.
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}

test:
  # `helm test` fails after this time. Its cleanup may take another minute.
  timeoutSeconds: 180
  # Without any, the operator's.
  resources: {}
  # Unless these say otherwise, its pod asks Istio and Linkerd for no sidecar.
  podAnnotations: {}
  podLabels: {}

networkPolicy:
  # The operator's own, and the console's. The pool's have pool.spec.networkPolicy.enabled.
  enabled: true
  # Whose pods may read the metrics of the operator and of all pools, which name every team's tables.
  # Without any, nobody's; but with podMonitor.enabled, those of the namespace `monitoring`.
  metricsNamespaces: []

podMonitor:
  enabled: false
  interval: 30s
  labels: {}

prometheusRule:
  enabled: false
  labels: {}
  # Where the playbook is served. Each alert links to its section there.
  runbookUrl: docs/production/playbook.md

dashboards:
  # ConfigMaps, which Grafana's sidecar finds by their label.
  enabled: false
  labels:
    grafana_dashboard: "1"
