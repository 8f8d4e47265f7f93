package budget

import "testing"

func TestFairQueue(t *testing.T) {
	var q FairQueue[byte, string]
	for _, item := range []string{"a1", "a2", "x1", "b1", "b2"} {
		q.Push(item[0], item)
	}
	q.PushFront('a', "a0")
	for _, item := range q.Drain() {
		q.Push(item[0], item)
	}
	got := ""
	for range 7 {
		got += q.Pop(func(key byte) bool { return key != 'x' })
	}
	if left := q.Drain(); got != "a0b1a1b2a2" || len(left) != 1 {
		t.Errorf("popped %s and left %v", got, left)
	}
}
