# See docs/kubernetes.md. Either security.secret or security.open is required.

image:
  repository: ""  # required: build the Dockerfile and push the image to your registry
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

replicas: 3  # 1, or at least 3
scaleDownTo: 0  # set it to a lowered value of replicas to confirm that the other brokers are decommissioned
fullnameOverride: ""  # default: RELEASE-troupe; do not change it after the installation
clusterDomain: cluster.local

security:
  secret: ""  # a Secret with the files of `troupe cert init`: turns on TLS, SCRAM, ACLs and the audit trail
  open: false  # plaintext, and full access for anyone who reaches the pods

# Broker settings. Quote integers of more than 15 digits.
config:
  default.replication.factor: 3
  min.insync.replicas: 2
  # native.clients.enable: false  # keeps native Go clients off the Kafka listeners
secretConfig: {}  # broker settings from Secrets, as SETTING: {name: SECRET, key: KEY}
secretMounts: []  # names of Secrets to mount at /etc/troupe/secrets/NAME
env: {}  # variables other than broker settings, as NAME: VALUE, or NAME: {valueFrom: SOURCE} as in a pod

tieredStorage:  # the other connection settings go in config and secretConfig
  url: ""  # s3://, azblob:// or gs://BUCKET/PREFIX: turns on tiered storage; each cluster needs a prefix of its own
  endpoint: ""  # default: the cloud's public one
  region: ""
  azureAccount: ""  # the storage account of azblob://
  credentials:  # static S3 keys; without them, the AWS chain, which includes web identity
    secret: ""  # an existing Secret
    accessKeyIdKey: AWS_ACCESS_KEY_ID
    secretAccessKeyKey: AWS_SECRET_ACCESS_KEY
  roleArn: ""  # a role to assume with those credentials; web identity does not need it
  cacheBytes: 0  # the download cache, on the broker's volume; 0 is the broker's default of 1 GiB

backup:
  enabled: false  # continuous backup of all topics and the metadata; needs tieredStorage.url and encryptionKey.secret
  url: ""  # default: tieredStorage.url
  endpoint: ""  # these four are as in tieredStorage, for a backup in another region, account or cloud
  region: ""
  roleArn: ""
  azureAccount: ""
  encryptionKey:  # random text of at least 32 characters; a restore needs it, so keep a copy outside Kubernetes
    secret: ""  # an existing Secret
    key: BACKUP_ENCRYPTION_KEY
  intervalMs: 0  # between restore points; 0 is the broker's default of one minute
  retentionMs: 0  # 0 is the broker's default of 7 days, and -1 is unlimited

serviceAccountName: ""  # short for serviceAccount.name
serviceAccount:
  create: false  # the brokers get no token for the Kubernetes API
  name: ""  # default: that of the StatefulSet with create, otherwise the namespace's default
  annotations: {}  # for web identity, as eks.amazonaws.com/role-arn: ARN; needs create

rack:
  fromZone: false  # take broker.rack from the pod's label topology.kubernetes.io/zone, and spread pods over zones

external:
  addresses: []  # the HOST:PORT that each broker advertises outside Kubernetes, in pod order
  type: LoadBalancer  # or NodePort
  annotations: {}  # of each broker's Service; {host} stands for its HOST
  sourceRanges: []  # loadBalancerSourceRanges
  externalTrafficPolicy: ""  # Cluster, the default, or Local, which keeps client addresses for ACLs and limits
  loadBalancerClass: ""  # default: the cloud's load balancer; Kubernetes refuses to change it on an existing Service

schemaRegistry:
  enabled: false  # port 8081 of the bootstrap Service; https with authentication, or http with security.open

metrics:
  remote: false  # serve /metrics to other pods, without authentication; implied by serviceMonitor and security.open
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}

# Kubernetes refuses changes to these after the installation.
storage:
  size: 20Gi
  className: ""  # default: the cluster's default class

resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

disruptionBudget: true  # at most one broker is evicted at a time
oneBrokerPerNode: true  # with false, a preference instead of a requirement
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
