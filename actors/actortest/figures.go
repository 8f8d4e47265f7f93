package actortest

import (
	"fmt"
	"reflect"
	"strings"
)

// Figures counts what happened in a run, or in several.
type Figures struct {
	Messages     int `is:"messages"`
	Faults       int `is:"faults"`
	Lost         int `is:"crashes with lost writes"`
	Elections    int `is:"leaders elected"`
	Acked        int `is:"records acknowledged"`
	Read         int `is:"read"`
	Reread       int `is:"batches read again"`
	Commits      int `is:"commits of offsets"`
	Moves        int `is:"reassignments"`
	Rebalances   int `is:"rebalances of a group"`
	Compactions  int `is:"compactions"`
	Transactions int `is:"transactions ended"`
	Delivered    int `is:"deliveries to share groups"`
	Accepted     int `is:"of them accepted"`
	Resets       int `is:"connections reset"`
	Jumps        int `is:"jumps of wall clocks"`
	Full         int `is:"full disks"`
	Slow         int `is:"slow nodes"`
	Outlasted    int `is:"lasting faults with progress"`
	Flips        int `is:"bits that rotted"`
	Refused      int `is:"damaged logs refused"`
	Checked      int `is:"acknowledgements looked for on disks"`
	Disks        int `is:"disks verified"`
	Tiered       int `is:"records found only in the object store"`
	Points       int `is:"restore points checked"`
	Rows         int `is:"rows of tables compared"`
	Delayed      int `is:"delayed records read"`
	Nearby       int `is:"reads from preferred replicas"`
	Carried      int `is:"bytes replicated through the object store"`
	Tampered     int `is:"transit objects lost, swapped or corrupted"`
}

// Add adds the figures of another run.
func (x *Figures) Add(y Figures) {
	sum, more := reflect.ValueOf(x).Elem(), reflect.ValueOf(y)
	for i := range sum.NumField() {
		sum.Field(i).SetInt(sum.Field(i).Int() + more.Field(i).Int())
	}
}

func (x Figures) String() string {
	var out []string
	v := reflect.ValueOf(x)
	for i := range v.NumField() {
		out = append(out, fmt.Sprintf("%d %s", v.Field(i).Int(), v.Type().Field(i).Tag.Get("is")))
	}
	return strings.Join(out, ", ")
}

// Missing returns what never happened.
func (x Figures) Missing() (out []string) {
	v := reflect.ValueOf(x)
	for i := range v.NumField() {
		if v.Field(i).Int() == 0 {
			out = append(out, v.Type().Field(i).Tag.Get("is"))
		}
	}
	return out
}
