//go:build e2e

package wire

import "testing"

// allProofs returns the proof of each config.
func allProofs(t *testing.T) map[string]proof {
	all := map[string]proof{}
	for _, table := range []map[string]proof{brokerProofs, groupProofs(), shareProofs(), streamsProofs(), otherTests} {
		for name, p := range table {
			if _, ok := all[name]; ok {
				t.Errorf("%s has two proofs", name)
			}
			all[name] = p
		}
	}
	return all
}

// otherTests has the configs whose effect another test shows.
var otherTests = map[string]proof{
	"allow.everyone.if.no.acl.found":                     {elsewhere: "cmd/internal/e2e/wire.TestAuthorizationGoldens"},
	"audit.log.file":                                     {elsewhere: "actors/inprocess.TestAuditLog"},
	"audit.log.max.bytes":                                {elsewhere: "actors/access/audit.TestRotationAndRestart"},
	"authorizer.class.name":                              {elsewhere: "cmd/internal/e2e/wire.TestAuthorizationGoldens"},
	"authorizer.max.staleness.ms":                        {elsewhere: "actors/actortest.TestIsolatedNodeStopsServing"},
	"auto.leader.rebalance.enable":                       {elsewhere: "cmd/internal/e2e/replication.TestLeadersStay"},
	"autopilot.dead.node.timeout.ms":                     {elsewhere: "actors/actortest.TestAutopilotTimeoutSurvivesLeader"},
	"autopilot.max.concurrent.moves":                     {elsewhere: "actors/autopilot.TestBrakes"},
	"autopilot.max.down.percent":                         {elsewhere: "actors/actortest.TestAutopilotPausesAndRespectsMaintenance"},
	"autopilot.mode":                                     {elsewhere: "actors/actortest.TestAutopilotAdvisesThenSpreadsVoters"},
	"autopilot.move.bytes.per.second":                    {elsewhere: "actors/segmentio.TestAutopilotRateLimitsOnlyItsMoves"},
	"autopilot.settle.ms":                                {elsewhere: "actors/autopilot.TestBrakes"},
	"autopilot.voters":                                   {elsewhere: "actors/actortest.TestAutopilotAdvisesThenSpreadsVoters"},
	"offsets.eviction.min.idle.ms":                       {elsewhere: "actors/actortest.TestIdleStateGivesWayOnlyIfAllowed"},
	"offsets.new.partitions.from.start":                  {elsewhere: "cmd/chronik-server.TestWhichGrowthGivesStartOffsets"},
	"schema.registry.evict.deleted.subjects":             {elsewhere: "actors/registry.TestSoftDeletedSchemasStayByDefault"},
	"log.zerofill.below.bytes.per.second":                {elsewhere: "actors/actortest.TestKeptFilesAreZeroFilledUnderLightLoad"},
	"transactional.id.eviction.min.idle.ms":              {elsewhere: "actors/actortest.TestIdleStateGivesWayOnlyIfAllowed"},
	"iceberg.catalog.credential":                         {elsewhere: "cmd/internal/e2e/tables.TestOutsideCatalog"},
	"iceberg.catalog.glue.region":                        {elsewhere: "actors/objectstore/table.TestRegisterInGlue"},
	"iceberg.catalog.namespace":                          {elsewhere: "cmd/internal/e2e/tables.TestOutsideCatalog"},
	"iceberg.catalog.oauth2.server.uri":                  {elsewhere: "actors/objectstore/table.TestOutsideCatalogLogsInWhenNeeded"},
	"iceberg.catalog.scope":                              {elsewhere: "cmd/internal/e2e/tables.TestOutsideCatalog"},
	"iceberg.catalog.token":                              {elsewhere: "actors/objectstore/table.TestOutsideCatalogLogsInWhenNeeded"},
	"iceberg.catalog.uri":                                {elsewhere: "cmd/internal/e2e/tables.TestOutsideCatalog"},
	"iceberg.catalog.warehouse":                          {elsewhere: "protocol/iceberg.TestPublish"},
	"iceberg.schema.acls.strict":                         {elsewhere: "cmd/chronik-server.TestTableShowsOnlyReadableSchemas"},
	"backup.encryption.key.file":                         {elsewhere: "cmd/internal/e2e/objectstore.TestBackupCommands"},
	"backup.interval.ms":                                 {elsewhere: "actors/actortest.TestBackupSchedule"},
	"backup.max.hold.ms":                                 {elsewhere: "actors/actortest.TestBackupHoldExpires"},
	"backup.retention.ms":                                {elsewhere: "actors/actortest.TestBackupSchedule"},
	"backup.sample.tiered.objects":                       {elsewhere: "actors/objectstore/backup.TestSamplingIsOptIn"},
	"backup.verify.interval.ms":                          {elsewhere: "actors/actortest.TestBackupVerifiedOnSchedule"},
	"cleanup.policy":                                     {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"compression.gzip.level":                             {elsewhere: "protocol/batch.TestCompressionLevels"},
	"compression.lz4.level":                              {elsewhere: "protocol/batch.TestCompressionLevels"},
	"compression.type":                                   {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"},
	"compression.zstd.level":                             {elsewhere: "protocol/batch.TestCompressionLevels"},
	"connections.max.idle.ms":                            {elsewhere: "cmd/internal/e2e/wire.TestConnectionLimits"},
	"controller.quota.window.num":                        {elsewhere: "actors/actortest.TestMutationQuota"},
	"controller.quota.window.size.seconds":               {elsewhere: "actors/actortest.TestMutationQuota"},
	"cordoned.log.dirs":                                  {elsewhere: "cmd/internal/e2e/replication.TestCordonedLogDirs"},
	"delegation.token.expiry.check.interval.ms":          {elsewhere: "actors/metadata.TestExpiredTokensMakeRoom"},
	"delegation.token.expiry.time.ms":                    {elsewhere: "cmd/internal/e2e/security.TestDelegationTokens"},
	"delegation.token.max.lifetime.ms":                   {elsewhere: "cmd/internal/e2e/security.TestDelegationTokens"},
	"delegation.token.secret.key":                        {elsewhere: "cmd/internal/e2e/security.TestDelegationTokens"},
	"delete.retention.ms":                                {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"deleted.topic.retention.ms":                         {elsewhere: "actors/actortest.TestSoftDeletedTopics"},
	"delete.topic.enable":                                {elsewhere: "cmd/internal/e2e/wire.TestKafkaServerProperties"},
	"errors.deadletterqueue.auto.create.topics.enable":   {elsewhere: "actors/actortest.TestDeadLettersWaitForTheirTopic"},
	"errors.deadletterqueue.group.enable":                {elsewhere: "actors/actortest.TestDeadLettersWaitForTheirTopic"},
	"errors.deadletterqueue.topic.name.prefix":           {elsewhere: "actors/actortest.TestDeadLettersWaitForTheirTopic"},
	"fetch.cache.max.bytes":                              {elsewhere: "actors/actortest.TestRecentBatchesNeedNoDisk"},
	"follower.replication.throttled.rate":                {elsewhere: "cmd/internal/e2e/replication.TestThrottle"},
	"follower.replication.throttled.replicas":            {elsewhere: "cmd/internal/e2e/replication.TestThrottle"},
	"group.streams.topology.description.plugin.class":    {elsewhere: "cmd/internal/e2e/wire.TestGoldens"},
	"leader.imbalance.check.interval.seconds":            {elsewhere: "cmd/internal/e2e/replication.TestLeadersGoBack"},
	"leader.replication.throttled.rate":                  {elsewhere: "cmd/internal/e2e/replication.TestThrottle"},
	"leader.replication.throttled.replicas":              {elsewhere: "cmd/internal/e2e/replication.TestThrottle"},
	"local.retention.bytes":                              {elsewhere: "actors/replica/simtest.TestTierUploadsAndDeletesLocally"},
	"local.retention.ms":                                 {elsewhere: "actors/replica/simtest.TestTierRetentionByTime"},
	"log.cleaner.backoff.ms":                             {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"log.cleaner.dedupe.buffer.size":                     {elsewhere: "wal/segment.TestCompactionOfManyKeys"},
	"log.cleaner.enable":                                 {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"log.cleaner.io.max.bytes.per.second":                {elsewhere: "actors/node/background.TestSettingsAreCeilings"},
	"log.defragment.delay.ms":                            {elsewhere: "actors/actortest.TestReplayAfterIdleTime"},
	"log.retention.check.interval.ms":                    {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"}, // it asks for 200 ms and waits 20 s, the default is 5 minutes
	"log.scrub.interval.ms":                              {elsewhere: "cmd/internal/e2e/durability.TestDamagedSegments"},
	"log.scrub.max.bytes.per.second":                     {elsewhere: "actors/replica/simtest.TestScrubbing"},
	"max.compaction.lag.ms":                              {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"max.connection.creation.rate":                       {elsewhere: "actors/actortest.TestConnectionRates"},
	"max.connections":                                    {elsewhere: "cmd/internal/e2e/wire.TestConnectionLimits"},
	"max.connections.per.ip":                             {elsewhere: "actors/actortest.TestConnectionsPerAddress"},
	"max.connections.per.ip.overrides":                   {elsewhere: "actors/inprocess.TestConnectionLimitOfOneAddress"},
	"max.decompressed.message.bytes":                     {elsewhere: "cmd/internal/e2e/wire.TestGoldens"},
	"max.message.bytes":                                  {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"},
	"message.timestamp.before.max.ms":                    {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"},
	"message.timestamp.type":                             {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"},
	"metrics.kafka.exporter.enable":                      {elsewhere: "actors/group.TestLagUnderExporterNames"},
	"min.cleanable.dirty.ratio":                          {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"min.compaction.lag.ms":                              {elsewhere: "actors/replica/simtest.TestCompactionRules"},
	"node.memory.bytes":                                  {elsewhere: "cmd/chronik-server/internal/process.TestMemoryBudget"},
	"object.store.delete.delay.ms":                       {elsewhere: "actors/objectstore/tiering.TestSweepWaitsForTheDelay"},
	"object.store.sweep.interval.ms":                     {elsewhere: "cmd/internal/e2e/objectstore.TestTieredStorage"},
	"offsets.retention.check.interval.ms":                {elsewhere: "actors/group.TestExpiry"},
	"offsets.retention.minutes":                          {elsewhere: "actors/group.TestExpiry"},
	"offsets.topic.replication.factor":                   {elsewhere: "cmd/internal/e2e/wire.TestConfigs"}, // with default.replication.factor
	"producer.id.expiration.ms":                          {elsewhere: "actors/replica/simtest.TestSilentProducersExpire"},
	"queued.max.request.bytes":                           {elsewhere: "cmd/internal/e2e/wire.TestHalfFrames"},
	"quota.window.num":                                   {elsewhere: "actors/actortest.TestProduceQuota"},
	"quota.window.size.seconds":                          {elsewhere: "actors/actortest.TestProduceQuota"},
	"remote.copy.lag.bytes":                              {elsewhere: "actors/replica/tierleader.TestCopyLag"},
	"remote.copy.lag.ms":                                 {elsewhere: "actors/replica/tierleader.TestCopyLag"},
	"remote.fetch.cache.bytes":                           {elsewhere: "actors/objectstore/remoteio.TestCacheIsBounded"},
	"remote.fetch.max.wait.ms":                           {elsewhere: "actors/api.TestFetchWaitsForDownloads"},
	"remote.list.offsets.request.timeout.ms":             {elsewhere: "actors/objectstore/remoteio.TestSearchTimesOut"},
	"remote.log.copy.disable":                            {elsewhere: "actors/replica/simtest.TestTierOffAndOn"},
	"remote.log.delete.on.disable":                       {elsewhere: "actors/replica/simtest.TestTierOffAndOn"},
	"remote.log.manager.copy.max.bytes.per.second":       {elsewhere: "actors/replica/simtest.TestTierCopyRate"},
	"replica.copy.max.bytes.per.second":                  {elsewhere: "actors/replica/simtest.TestCopyKeepsToItsMaximumRate"},
	"remote.log.manager.fetch.max.bytes.per.second":      {elsewhere: "actors/objectstore/remoteio.TestRateLimit"},
	"remote.log.manager.fetch.quota.window.num":          {elsewhere: "actors/objectstore/remoteio.TestRateLimit"},
	"remote.log.manager.fetch.quota.window.size.seconds": {elsewhere: "actors/objectstore/remoteio.TestRateLimit"},
	"remote.log.manager.task.interval.ms":                {elsewhere: "actors/replica/simtest.TestTierOutage"},
	"remote.log.storage.system.enable":                   {elsewhere: "protocol/config.TestValidateTiering"},
	"remote.storage.enable":                              {elsewhere: "actors/replica/simtest.TestTierUploadsAndDeletesLocally"},
	"replica.lag.time.max.ms":                            {elsewhere: "actors/replica/simtest.TestInSyncNeedsProgress"},
	"replica.selector.class":                             {elsewhere: "cmd/internal/e2e/wire.TestFetchFromFollower"},
	"retention.bytes":                                    {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"},
	"retention.ms":                                       {elsewhere: "cmd/internal/e2e/wire.TestTopicConfigs"},
	"sasl.oauthbearer.groups.claim.name":                 {elsewhere: "cmd/internal/e2e/security.TestGroupsFromTokens"},
	"sasl.oauthbearer.groups.claim.delimiter":            {elsewhere: "cmd/internal/e2e/security.TestOAuthAfterSecure"},
	"segment.jitter.ms":                                  {elsewhere: "actors/replica/simtest.TestRollJitter"},
	"super.users":                                        {elsewhere: "actors/inprocess.TestAuditLog"},
	"transaction.state.log.replication.factor":           {elsewhere: "cmd/internal/e2e/wire.TestConfigs"}, // with the number of partitions
	"transaction.state.log.segment.bytes":                {elsewhere: "cmd/internal/e2e/wire.TestConfigs"}, // likewise
}
