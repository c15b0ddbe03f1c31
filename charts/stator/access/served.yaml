# Written by `make crds` from operator/stator_operator: change it there.
- apiGroups:
  - stator.dev
  resources:
  - storagepools
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - stator.dev
  resources:
  - tables
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - stator.dev
  resources:
  - tables/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - partitions
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - stator.dev
  resources:
  - partitions/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - tables/finalizers
  verbs:
  - update
- apiGroups:
  - stator.dev
  resources:
  - storagepools/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - storagepools/finalizers
  verbs:
  - update
- apiGroups:
  - stator.dev
  resources:
  - backups
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - stator.dev
  resources:
  - scheduledbackups
  - scheduledexports
  - restores
  - rehearsals
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - stator.dev
  resources:
  - backups/status
  - scheduledbackups/status
  - scheduledexports/status
  - restores/status
  - rehearsals/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - globaltables
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - stator.dev
  resources:
  - globaltables/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - triggers
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - stator.dev
  resources:
  - triggers/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - caches
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - stator.dev
  resources:
  - caches/status
  verbs:
  - patch
- apiGroups:
  - stator.dev
  resources:
  - caches/finalizers
  verbs:
  - update
- apiGroups:
  - stator.dev
  resources:
  - accesspolicies
  - accessusers
  - accessgroups
  - accessroles
  - accesskeys
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - stator.dev
  resources:
  - accesspolicies/status
  - accessusers/status
  - accessgroups/status
  - accessroles/status
  - accesskeys/status
  verbs:
  - patch
- apiGroups:
  - apps
  resources:
  - deployments
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - autoscaling
  resources:
  - horizontalpodautoscalers
  verbs:
  - get
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - services
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - secrets
  verbs:
  - get
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - serviceaccounts
  verbs:
  - get
- apiGroups:
  - cert-manager.io
  resources:
  - certificates
  verbs:
  - get
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - persistentvolumeclaims
  verbs:
  - get
  - list
  - watch
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - networking.k8s.io
  resources:
  - networkpolicies
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - list
  - create
  - patch
