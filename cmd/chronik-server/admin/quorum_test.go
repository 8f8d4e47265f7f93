package admin

import (
	"context"
	bin "encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// serveResponses answers each request without reading its body. It stays silent if respond returns nil.
func serveResponses(l net.Listener, respond func(kmsg.Key) kmsg.Response) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			for {
				var size uint32
				if bin.Read(conn, bin.BigEndian, &size) != nil {
					return
				}
				request := make([]byte, size)
				if _, err := io.ReadFull(conn, request); err != nil {
					return
				}
				response := respond(kmsg.Key(bin.BigEndian.Uint16(request)))
				if response == nil {
					continue
				}
				response.SetVersion(int16(bin.BigEndian.Uint16(request[2:])))
				body := request[4:8:8] // the correlation id
				if response.IsFlexible() {
					body = append(body, 0)
				}
				body = response.AppendTo(body)
				_, _ = conn.Write(append(bin.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
			}
		}()
	}
}

// With dedicated controllers, Metadata names some broker as the controller.
func TestHangingBrokerIsNoLostQuorum(t *testing.T) {
	t.Parallel()
	const hanging, healthy, leader = 0, 1, 9
	var listeners [2]net.Listener
	var brokers []kmsg.MetadataResponseBroker
	for id := range listeners {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		listeners[id] = l
		brokers = append(brokers,
			kmsg.MetadataResponseBroker{NodeID: int32(id), Host: "127.0.0.1", Port: int32(l.Addr().(*net.TCPAddr).Port)})
	}
	go serveResponses(listeners[hanging], func(kmsg.Key) kmsg.Response { return nil })
	go serveResponses(listeners[healthy], func(key kmsg.Key) kmsg.Response {
		if key == kmsg.Metadata {
			return &kmsg.MetadataResponse{Brokers: brokers, ControllerID: hanging}
		}
		return &kmsg.DescribeQuorumResponse{
			Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []quorumState{{LeaderID: leader}}}}}
	})
	var versions kversion.Versions // without ApiVersions, there is no handshake
	versions.SetMaxKeyVersion(kmsg.Metadata.Int16(), 1)
	versions.SetMaxKeyVersion(kmsg.DescribeQuorum.Int16(), 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(listeners[healthy].Addr().String()), kgo.MaxVersions(&versions),
		kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	defer cancel()
	if state, err := (&Client{kafka: client}).describeQuorum(ctx); err != nil || state.LeaderID != leader {
		t.Fatalf("got %+v, %v", state, err)
	}
}
