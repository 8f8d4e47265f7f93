package admincall

import (
	"chronik/protocol/extension"
)

// The size limits of requests.
const small, large = 4 << 10, extension.MaxRequest
