package console

import (
	"cmp"
	"time"

	"chronik/cmd/chronik-server/admin"
)

func (c *call) rackTraffic() (*admin.Traffic, error) {
	price, err := admin.ParseTrafficPrice(cmp.Or(c.query("price"), admin.DefaultTrafficPrice))
	if err != nil {
		return nil, invalid("%v", err)
	}
	return c.admin.Cluster.Traffic(c.ctx, admin.TrafficOptions{Interval: 3 * time.Second, Price: price, Top: 50})
}
