package admin

// TopicService lists, creates, grows, trims and deletes topics.
type TopicService struct{ client *Client }

// RecordService produces and consumes records, and looks up positions in partitions.
type RecordService struct{ client *Client }

// ConfigService reads and changes the configs of topics, nodes, groups and client metrics subscriptions.
type ConfigService struct{ client *Client }

// RetentionService previews the data that a config change would delete, and confirms suspended expiry.
type RetentionService struct{ client *Client }

// GroupService lists, describes and deletes consumer, share and streams groups.
type GroupService struct{ client *Client }

// OffsetService resets and deletes the committed offsets of groups, and measures their lag.
type OffsetService struct{ client *Client }

// DeadLetterService sets up the retries of share groups, and lists and resends their dead letters.
type DeadLetterService struct{ client *Client }

// TransactionService lists, describes and aborts transactions.
type TransactionService struct{ client *Client }

// SchemaService gives access to the schema registry, and reports schema violations.
type SchemaService struct{ client *Client }

// ClusterService describes and checks the cluster as a whole, and raises its feature level.
type ClusterService struct{ client *Client }

// NodeService inspects, maintains and removes nodes, and chooses the voters of the metadata quorum.
type NodeService struct{ client *Client }

// ReplicaService reassigns and pins replicas, elects leaders, and resolves stray replicas.
type ReplicaService struct{ client *Client }

// UserService manages users, their passwords and user groups.
type UserService struct{ client *Client }

// AccessService manages ACLs, client quotas and delegation tokens.
type AccessService struct{ client *Client }

// BackupService manages restore points and the ownership of the object store.
type BackupService struct{ client *Client }

// TableService manages the Iceberg tables of topics.
type TableService struct{ client *Client }

// LinkService describes, checks and verifies cluster links. ChangeLink changes them.
type LinkService struct{ client *Client }
