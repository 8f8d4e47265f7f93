package metadata

import (
	"strconv"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

func creatorKey(resource int8, name string) string { return strconv.Itoa(int(resource)) + "/" + name }

// configCreator returns the user against whose share the configs of an existing resource count, or "".
func configCreator(im *cluster.Image, r *message.AlterResource, old map[string]string) string {
	switch {
	case r.Type == resourceBroker || !im.AtLeast(cluster.Level4):
		return ""
	case r.Type == resourceTopic:
		return im.Topics[r.Name].Creator
	case len(old) == 0:
		return r.User
	}
	return im.ConfigCreators[creatorKey(r.Type, r.Name)]
}

// applyConfigCreator records or forgets the creator of a resource's configs. An empty map becomes nil, as in a snapshot.
func applyConfigCreator(d *cluster.Image, c *configsRecord) {
	key := creatorKey(c.Type, c.Name)
	switch {
	case c.Creator == "" || len(c.Configs) == 0:
		delete(d.ConfigCreators, key)
		if len(d.ConfigCreators) == 0 {
			d.ConfigCreators = nil
		}
	case d.ConfigCreators == nil:
		d.ConfigCreators = map[string]string{key: c.Creator}
	default:
		d.ConfigCreators[key] = c.Creator
	}
}
