# Build the image from cmd/chronik-server/Dockerfile, and push it to your registry.
image:
  repository: chronik-server
  tag: latest # quote a tag such as "1.10", which YAML reads as a number
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes. Pod N is node N. If you lower it, Helm first drains and removes the surplus nodes.
replicas: 3
# The first pods create the cluster, and any others join it. An upgrade does not raise this.
founders: 3

# Nodes authenticate each other with a shared secret. Give its value, or the name of a Secret with the key cluster-secret.
clusterSecret:
  value: ""
  existingSecret: ""
  previous: "" # the old value, while you change it; in your own Secret, the key previous-cluster-secret

# Broker settings, for example log.retention.hours: 24. Changing them restarts the pods one at a time.
# Passwords, keys and JAAS configs among them are stored in a Secret.
config: {}
# Broker settings from your own Secrets: [{setting: delegation.token.secret.key, secret: tokens, key: master}]
# Their values are read as in a properties file, so write a backslash twice.
secretConfig: []

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. It encrypts the Kafka and HTTP ports.
  existingSecret: ""
  clientAuth: false # require client certificates from that CA, instead of SASL

sasl:
  # A Secret whose keys are user names, and whose values are their passwords. It turns SCRAM-SHA-512 on.
  usersSecret: ""
  adminUser: admin # a super user, which the chart's hooks log in as
  acls: true

# Topics, users, ACLs, quotas and schemas, which a hook applies after each installation and upgrade.
apply:
  file: "" # the text of the file: --set-file apply.file=cluster.yaml
  existingConfigMap: "" # or a ConfigMap with the key cluster.yaml, and the schema files that it names
  prune: false # also resets topic configs that the file lacks, even if that shortens retention

objectStore:
  url: "" # s3://BUCKET/PREFIX or az://CONTAINER/PREFIX
  region: ""
  endpoint: ""
  addressingStyle: "" # path or virtual
  account: "" # Azure's storage account
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; for Azure, with AZURE_STORAGE_CONNECTION_STRING,
  # AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN. A service account's identity needs none.
  existingSecret: ""
  workloadIdentity: false # labels the pods for Azure's workload identity
  instanceRole: false

# Without create or name, pods use the namespace's default account.
serviceAccount:
  create: false
  name: ""
  annotations: {}

# A listener on port 9094, and a Service for each pod, for clients outside Kubernetes.
external:
  enabled: false
  type: LoadBalancer # or NodePort, or ClusterIP behind your own proxy
  addresses: [] # the HOST:PORT that each pod advertises; or else:
  domain: "" # pods advertise POD.DOMAIN:9094, which ExternalDNS can publish
  firstNodePort: 31090 # with NodePort, pod N has this port plus N, and advertises its host's address
  sourceRanges: []
  annotations: {}
  allowAnonymous: false

# Make the zone of a pod's host its rack. This needs a service account, which gets the right to read Kubernetes nodes.
racks:
  enabled: false
  label: topology.kubernetes.io/zone

# Accept records over HTTP on port 8082 of the service, as Confluent's REST proxy does.
restProxy:
  enabled: false

# Only the release's own pods reach the peer port. The lists have NetworkPolicy peers.
networkPolicy:
  enabled: false
  clients: [{podSelector: {}}] # the release's namespace
  monitoring: [] # who reaches the metrics and the console

# Objects for the Prometheus operator. The alerts cover every cluster, so enable them in one release.
monitoring:
  serviceMonitor: false
  alerts: false
  labels: {}

storage:
  size: 20Gi # to change it later, see "Growing the volumes" in the manual
  className: "" # the cluster's default; cannot be changed later

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# In a rolling update, how long a pod must have been ready, and so caught up, before the next one stops.
# Kubernetes 1.32 and older ignore it here.
minReadySeconds: 30
# How long a pod that is deleted waits until the cluster can do without it. 0 turns the check off.
stopWaitSeconds: 300
# How long it waits while the other pods need it, because one of them is down or behind. The grace period is 600 s longer, and
# must stay well below the one of the hosts under Karpenter: a day in EKS Auto Mode.
maxStopWaitSeconds: 10800
clusterDomain: cluster.local

# Added to a security context that meets the restricted Pod Security Standard. Set the three ids together, so that a new
# user gets access to the volumes. On OpenShift, which assigns them, set each to "".
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532

env: []
volumes: []
volumeMounts: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {} # by default, pods prefer different hosts
