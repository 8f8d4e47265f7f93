package registry

import (
	"net/http"
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/kerror"
	"chronik/protocol/schemaapi"
)

type shardFixture struct {
	*fixture
	shard *shard
	token *uint64 // of the last append or barrier
}

func loadShard(t *testing.T) shardFixture {
	f := newFixture(t)
	s := newShard(f.Service, &message.CoordinatorElected{Group: 7, Epoch: 3, Leading: true})
	s.checker = f.stage.Self()
	f.stage.Load(s, 3)
	return shardFixture{f, s, new(uint64)}
}

// hand returns the last frame that a message makes the shard send.
func (f shardFixture) hand(m any) *frame {
	f.stage.Hand(f.shard, m)
	for _, sent := range f.stage.Mail {
		switch q := sent.(type) {
		case *message.AppendBatch:
			*f.token = q.Token
		case *message.ReadBarrier:
			*f.token = q.Token
		}
	}
	return stage.Sent[frame](f.stage)
}

func (f shardFixture) ask(line string) *frame {
	return f.hand(&frame{Revision: revision{Epoch: 3}, Query: parseLine("root", line)})
}

func (f shardFixture) appended(code kerror.Code) *frame {
	return f.hand(&message.AppendBatchReply{Answered: message.Answered{Token: *f.token}, Reason: code})
}

func (f shardFixture) barrier(code kerror.Code) *frame {
	return f.hand(&message.ReadBarrierReply{Answered: message.Answered{Token: *f.token}, Reason: code})
}

func TestDeposedShardDoesNotAnswer(t *testing.T) {
	f := loadShard(t)
	if f.ask("GET /schemas/ids/1") != nil || !f.barrier(kerror.NotLeaderOrFollower).Result.Retry {
		t.Error("a read was answered without a barrier")
	}
	f = loadShard(t)
	if f.ask("POST /subjects/s/versions {<a>}") != nil || !f.appended(kerror.NotLeaderOrFollower).Result.InDoubt {
		t.Error("a write was answered without a commit")
	}
	if used := f.node.Usage.Schemas.Used(); used != 0 {
		t.Errorf("%d bytes are left", used)
	}
}

func TestRefusedWriteIsNeverSeen(t *testing.T) {
	f := loadShard(t)
	f.ask("GET /subjects")
	f.ask("POST /subjects/s/versions {<a>}")
	f.ask("GET /schemas/ids/1") // in the round of the write
	f.barrier(kerror.None)
	expectCode(t, f.appended(kerror.KafkaStorageError).Result.response(), schemaapi.StoreFailed)
	expectCode(t, f.barrier(kerror.None).Result.response(), schemaapi.SchemaNotFound)
	raised := f.node.Health.Conditions.Of(health.RegistryUnavailable)
	f.ask("POST /subjects/s/versions {<a>}")
	expectCode(t, f.appended(kerror.None).Result.response(), http.StatusOK)
	if left := f.node.Health.Conditions.Of(health.RegistryUnavailable); len(raised) != 1 || len(left) != 0 {
		t.Errorf("conditions: %v, and then %v", raised, left)
	}
}

func TestCache(t *testing.T) {
	c, answer := &cache{limit: 4000}, &frame{Result: &result{}}
	at := func(id int32) string { return string(Key{ID: id}.cacheKey(nil)) }
	for id := range int32(100) {
		c.put(at(id), &cached{}, answer)
		c.put(at(id), &cached{packed: string(make([]byte, 500-cachedBytes-len(at(id))))}, answer)
		if c.get([]byte(at(0))) == nil || c.bytes.Load() != int64(500*len(c.items)) || len(c.clock) > 8 {
			t.Fatalf("after %d: %d bytes in %d items, or the busiest is gone", id, c.bytes.Load(), len(c.items))
		}
	}
	c.advance(revision{Offset: 1})
	c.put(at(1), &cached{}, answer)
	c.put(at(2), &cached{}, &frame{Revision: c.revision, Result: &result{Outdated: true}})
	if len(c.items) != 0 {
		t.Errorf("%d answers have outlived a deletion", len(c.items))
	}
}

func TestCacheRepeatsResponses(t *testing.T) {
	f := newFixture(t)
	f.do(`POST /subjects/a/versions {<a:int>}`)
	f.do(`POST /subjects/m/versions {<a:int>,"metadata":{"properties":{"k":"v"}}}`)
	f.do(`POST /subjects/p/versions {"schemaType":"PROTOBUF","schema":%q}`, `syntax = "proto3"; message M {}`)
	for path, shared := range map[string]bool{"1": true, "1/schema": false, "2": false, "3": true, "3?format=serialized": false} {
		r := f.run(&query{Method: http.MethodGet, Path: "/schemas/ids/" + path, Internal: true})
		c := cachedResult(r)
		if r.Status != http.StatusOK || string(c.body()) != string(r.body) || (c.source != nil) != shared {
			t.Errorf("%s: the cache has %s for %s; source: %v", path, c.body(), r.body, c.source)
		}
	}
}

func TestResolveFollowsReferencesAcrossContexts(t *testing.T) {
	f := newFixture(t)
	f.do(`POST /subjects/f/versions {"schema":%q}`, `{"type":"fixed","name":"F","size":1}`)
	f.do(`POST /subjects/r/versions {<a:F>,"references":[{"name":"F","subject":"f","version":1}]}`)
	for _, subject := range []string{"live", "gone"} {
		expectCode(t, f.do(`POST /subjects/:.c:%s/versions {"schema":%q,"references":[{"name":"R","subject":":.:r","version":1}]}`,
			subject, `["null","R"]`), http.StatusOK)
	}
	f.do("DELETE /subjects/:.c:gone")
	k := Key{Context: ":.c:", ID: 1}
	e, err := parser{f.Service}.parse(k, &frame{Result: f.run(&query{Key: &k, Internal: true})})
	if err != nil || !e.LiveIn(":.c:live") || e.LiveIn(":.c:gone") || f.Cached(registrycall.Key(k)) != e {
		t.Fatalf("%+v, %v", e, err)
	}
	if n := testing.AllocsPerRun(10, func() { f.Cached(registrycall.Key(k)) }); n != 0 {
		t.Errorf("a hit has %v allocations", n)
	}
}

// The shard serves others during a check, and repeats the check if they have changed what it compared.
func TestCheckIsRepeatedAfterAChange(t *testing.T) {
	f := loadShard(t)
	check := func(m any) *job {
		f.stage.Hand(f.shard, m)
		j := stage.Sent[job](f.stage)
		if j == nil {
			t.Fatal("the checker got no job")
		}
		j.run()
		return j
	}
	write := func(lines ...string) {
		for _, line := range lines {
			f.ask(line)
			expectCode(t, f.appended(kerror.None).Result.response(), http.StatusOK)
		}
	}
	write("POST /subjects/s/versions {<a>}")
	passed := check(&frame{Revision: revision{Epoch: 3}, Query: parseLine("root", "POST /subjects/s/versions {<a b=0>}")})
	write("DELETE /subjects/s", "DELETE /subjects/s?permanent=true", "POST /subjects/s/versions {<c>}")
	f.hand(check(passed))
	expectCode(t, f.barrier(kerror.None).Result.response(), schemaapi.Incompatible)
}

func TestUsersTakeTurnsAtTheChecker(t *testing.T) {
	f := loadShard(t)
	for _, line := range []string{`PUT /config {"compatibility":"NONE"}`, "POST /subjects/s/versions {<a b>}",
		"POST /subjects/s/versions {<a c>}", "POST /subjects/s/versions {<a d>}", `PUT /config {"compatibility":"BACKWARD_TRANSITIVE"}`} {
		f.ask(line)
		f.appended(kerror.None)
	}
	for _, user := range []string{"a", "a", "a", "b"} {
		q := parseLine(user, "POST /compatibility/subjects/s/versions {<a>}")
		q.Internal = true
		f.stage.Hand(f.shard, &frame{Revision: revision{Epoch: 3}, Query: q})
	}
	order := ""
	for j := stage.Sent[job](f.stage); j != nil; j = stage.Sent[job](f.stage) {
		order += j.task.Query.client()[len("User:"):]
		j.step()
		f.stage.Hand(f.shard, j)
	}
	if order != "aabababaaaaa" {
		t.Errorf("the steps ran in the order %s", order)
	}
}

func TestFullLaneAdmitsOtherUsers(t *testing.T) {
	l, order := newLane(2, 1), ""
	for _, user := range []string{"a", "a", "a", "b", "c"} {
		l.push(&pending{query: parseLine(user, "GET /")})
		if p := l.start(); p != nil {
			order += p.query.client()[len("User:"):]
		}
	}
	if order != "aab" {
		t.Errorf("started %s", order)
	}
}
