package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/config"
)

// plainValues converts values with units, such as 7d, to the plain numbers that brokers require.
func plainValues(configs map[string]string) (map[string]string, error) {
	out := map[string]string{}
	for _, name := range sortedKeys(configs) {
		plain, err := config.Plain(name, configs[name])
		if err != nil {
			return nil, fail(ErrInvalid, "%v", err)
		}
		out[name] = plain
	}
	return out, nil
}

// documented is a requestor that sets IncludeDocumentation in DescribeConfigs requests, which makes responses much larger.
type documented struct{ kmsg.Requestor }

func (d documented) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	req.(*kmsg.DescribeConfigsRequest).IncludeDocumentation = true
	return d.Requestor.Request(ctx, req)
}

// SearchTopic returns those configs of a topic, with descriptions, that have every word of the query in their
// name or description. They include Chronik's own configs that are not set, which have no value.
func (svc *ConfigService) SearchTopic(ctx context.Context, topic, query string) ([]Config, error) {
	all, err := topicConfigs(ctx, documented{svc.client.kafka}, topic)
	if err != nil {
		return nil, err
	}
	if chronik, _ := svc.client.Cluster.RunsChronik(ctx); chronik {
		for name, description := range config.Unlisted() {
			if !slices.ContainsFunc(all, func(x Config) bool { return x.Name == name }) {
				all = append(all, Config{Name: name, Source: "default", Description: description})
			}
		}
		slices.SortFunc(all, func(a, b Config) int { return cmp.Compare(a.Name, b.Name) })
	}
	return MatchingConfigs(all, query), nil
}

// SearchNode is like SearchTopic, for the configs of OfNode.
func (svc *ConfigService) SearchNode(ctx context.Context, id int32, query string) ([]Config, error) {
	all, err := svc.ofNode(ctx, documented{svc.client.kafka}, id)
	return MatchingConfigs(all, query), err
}

// MatchingConfigs keeps the configs that have every word of the query in their name or description.
func MatchingConfigs(configs []Config, query string) []Config {
	words := strings.Fields(strings.ToLower(query))
	return slices.DeleteFunc(configs, func(x Config) bool {
		text := strings.ToLower(x.Name + " " + x.Description)
		return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	})
}
