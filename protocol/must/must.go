// Package must has operations that can fail only because of a bug, and then panic.
package must

import (
	"encoding/json"
	"fmt"
)

// JSON encodes a value whose type always encodes.
func JSON[T any](v T) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("BUG: %T does not encode: %v", v, err))
	}
	return data
}
