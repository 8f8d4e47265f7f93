package cluster

import (
	"testing"

	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

func TestPublishingPaused(t *testing.T) {
	published := map[kafka.TopicID]*Table{{1}: {Published: 7}}
	for name, c := range map[string]struct {
		image  *Image
		paused bool
	}{
		"new":                            {&Image{}, false},
		"restored, at any level":         {&Image{Origin: &Origin{}}, true},
		"restored and told":              {&Image{Origin: &Origin{}, Outside: OutsideCatalog{Store: "here"}}, false},
		"restored by 0.4.0 and upgraded": {&Image{Origin: &Origin{}, Tables: published}, false},
		"moved":                          {&Image{Tables: published, Outside: OutsideCatalog{Store: "there"}}, true},
	} {
		if got := c.image.PublishingPaused("here"); got != c.paused {
			t.Errorf("%s: paused is %v", name, got)
		}
	}
}

func TestKeptTableReservesItsName(t *testing.T) {
	im := &Image{Tables: map[kafka.TopicID]*Table{
		{1}: {Version: 1, Name: "Deleted"},
		{2}: {Version: 1, Name: "db.Kept", Former: &FormerTopic{Configs: map[string]string{config.TableName: "kept"}}},
	}}
	for c, ok := range map[[2]string]bool{{"t", "deleted"}: false, {"t", " kept"}: false, {"db.Kept", "kept"}: true, {"t", "x"}: true} {
		if err := im.CheckTableName(c[0], map[string]string{config.TableName: c[1]}, nil); (err == nil) != ok {
			t.Errorf("%q: %v", c, err)
		}
	}
}

func TestCheckTableName(t *testing.T) {
	im := &Image{Tables: map[kafka.TopicID]*Table{{1}: {Version: 1}, {2}: {Version: 1}}, Topics: map[string]*Topic{
		"db.Orders": {ID: kafka.TopicID{1}, Name: "db.Orders", Configs: map[string]string{config.TableName: "orders"}},
		"orders":    {ID: kafka.TopicID{2}, Name: "orders", Configs: map[string]string{config.TableName: "old_orders"}},
		"ORDERS":    {Name: "ORDERS"},
		"Plain":     {Name: "Plain"},
	}}
	for _, c := range []struct {
		topic, name, enable string
		ok                  bool
	}{
		{"db.Orders", "orders", "true", true},
		{"new", "orders", "false", false},
		{"new", " orders ", "false", false},
		{"new", "plain", "true", false},
		{"Plain", "plain", "true", true},
		{"plain", "", "true", true},
		{"old_orders", "", "false", true},
		{"old_orders", "", "true", false},
		{"ORDERS", "", "true", false},
		{"orders", "", "false", false}, // its frozen table would get the topic's name back
	} {
		err := im.CheckTableName(c.topic, map[string]string{config.TableName: c.name, config.TableEnable: c.enable}, nil)
		if (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestKeptTableReservesItsConfiguredName(t *testing.T) {
	im := &Image{Topics: map[string]*Topic{"customers": {ID: kafka.TopicID{3}, Name: "customers"}}, Tables: map[kafka.TopicID]*Table{
		{1}: {Name: "db.Customers", Version: 1, Former: &FormerTopic{Configs: map[string]string{config.TableName: "customers"}}},
		{2}: {Name: "Orders", Version: 1},
	}}
	check := func(topic, name, enable string, ok bool) {
		t.Helper()
		err := im.CheckTableName(topic, map[string]string{config.TableName: name, config.TableEnable: enable}, nil)
		if (err == nil) != ok {
			t.Errorf("topic %s, name %q, enable %s: %v", topic, name, enable, err)
		}
	}
	check("customers", "", "true", false)
	check("customers", "customers", "true", false)
	check("customers", "other", "true", true)
	im.Topics = nil
	check("customers", "", "true", false)
	check("customers", "", "false", true)
	check("db.Customers", "customers", "true", true)
	check("orders", "", "true", true) // as in release 0.4.0
	check("new", "orders", "true", false)
}
