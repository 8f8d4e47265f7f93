# Build the image from cmd/chronik-server/Dockerfile, and push it to your registry.
image:
  repository: chronik-server
  tag: latest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes. Pod N is node N. Run `chronik-server cluster remove-node N` before you lower it.
replicas: 3
# The first pods create the cluster, and any others join it. Do not change this after the installation.
founders: 3

# Nodes authenticate each other with a shared secret. Give its value, or the name of a Secret with the key cluster-secret.
clusterSecret:
  value: ""
  existingSecret: ""

# Broker settings, for example log.retention.hours: 24. Changing them restarts the pods one at a time.
config: {}

storage:
  size: 20Gi
  className: "" # the cluster's default

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# In a rolling update, how long a restarted pod has to catch up before the next one stops.
minReadySeconds: 30
clusterDomain: cluster.local

env: []
volumes: []
volumeMounts: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {} # by default, pods prefer different hosts
