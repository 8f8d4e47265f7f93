package command

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/extension"
	"chronik/protocol/must"
)

func TestCheckSeedsRepeatsItsRefusal(t *testing.T) {
	ids := map[string]int32{"copy:1": 1, "n:1": 1, "n:2": 2}
	brokers := []admincall.BrokerContact{{ID: 1, Address: "n:1", Reachable: true}, {ID: 2, Address: "n:2", Reachable: true}}
	dial := func(_ context.Context, _, addr string) (net.Conn, error) {
		client, server := net.Pipe()
		go serveContact(server, admincall.QuorumContactResponse{Node: ids[addr], InContact: addr != "copy:1", Brokers: brokers})
		return client, nil
	}
	client, kafka, err := admin.Open(kgo.SeedBrokers("copy:1"), kgo.Dialer(dial), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	r := &Run{Ctx: t.Context(), CLI: cli.NewContext(cli.NewApp(), &flag.FlagSet{}, nil), Client: client, Seeds: "copy:1",
		Timeout: defaultTimeout, command: &Command{}}
	for call := range 2 {
		if err := r.CheckSeeds(); !errors.Is(err, admin.ErrMisdirected) {
			t.Errorf("call %d: got %v, want ErrMisdirected", call+1, err)
		}
	}
}

// serveContact answers the requests of CheckSeeds until the client disconnects.
func serveContact(conn net.Conn, contact admincall.QuorumContactResponse) {
	var size uint32
	for binary.Read(conn, binary.BigEndian, &size) == nil {
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		resp := kmsg.Key(binary.BigEndian.Uint16(frame)).Response()
		resp.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		out := frame[4:8:8] // the correlation id
		switch r := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Metadata.Int16()}, {ApiKey: kmsg.DescribeCluster.Int16()}}
		case *kmsg.MetadataResponse:
			r.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "n", Port: 1}}
		case *kmsg.DescribeClusterResponse:
			r.UnknownTags.Set(extension.Shared.Tag, must.JSON(contact))
			out = append(out, 0) // the header's empty tags
		}
		out = resp.AppendTo(out)
		_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(out))), out...))
	}
}
