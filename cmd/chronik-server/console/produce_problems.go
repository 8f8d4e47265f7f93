package console

import (
	"errors"
	"fmt"

	"chronik/actors/api/admincall"
)

type problemList struct {
	list[admincall.Problem]
	Unlisted int64 `json:"unlisted_records"`
}

func (c *call) listProduceProblems() (out problemList, err error) {
	found, err := c.admin.Topics.ProduceProblems(c.ctx, c.r.PathValue("topic"))
	if err != nil {
		return out, err
	}
	for _, node := range found.Unanswered {
		c.noteMissing(fmt.Sprint("data from node ", node), errors.New("it does not answer, or runs an older release"))
	}
	rows, err := listOf(c, found.Problems.Problems, nil)
	return problemList{rows, found.Unlisted}, err
}
