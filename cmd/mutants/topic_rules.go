package main

var topicRuleTests = []string{"-count=1 -run Rule|OlderTopics ./actors/metadata"}

// topicRuleMutants let a topic break the rules of its prefix.
var topicRuleMutants = []mutant{
	{"RULE", "the topics of one request are counted apart", "actors/metadata/topic_rules.go",
		"maps.Copy(c.partitions, totals)", "maps.Copy(totals, totals)", topicRuleTests},
	{"RULE", "added partitions are not counted", "actors/metadata/topic_rules.go",
		"if t.Mirror.ReadOnly() {", "if true {", topicRuleTests},
	{"RULE", "a reassignment may remove replicas", "actors/metadata/topic_rules.go",
		"replicas >= len(p.Replicas)", "replicas >= 0", topicRuleTests},
	{"RULE", "a change of configs is not checked", "actors/metadata/decide_configs.go",
		"d.admitTopicConfigs(d.im.Topics[r.Name], next)", "d.admitTopicConfigs(d.im.Topics[r.Name], old)", topicRuleTests},
	{"RULE", "compaction escapes the longest retention", "protocol/config/topic_rules.go",
		"if !t.Config.Delete || t.Config.RetentionMs < 0 {", "if t.Config.RetentionMs < 0 {", topicRuleTests},
}
