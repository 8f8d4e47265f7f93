package api

import (
	"regexp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/kerror"
)

// softwareName matches what KIP-511 allows as a client's software name or version.
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// apiVersions answers ApiVersions with the rows of the registry and the cluster's features.
func apiVersions(c *Call) {
	req := c.Request.(*kmsg.ApiVersionsRequest)
	c.noteClientID()
	c.Client.begun, c.Client.referable = true, req.Version == kafkaJSHandshake
	c.Client.notKafkaJS = req.Version != kafkaJSHandshake
	resp := kmsg.NewPtrApiVersionsResponse()
	if req.Version >= 3 {
		if !softwareName.MatchString(req.ClientSoftwareName) || !softwareName.MatchString(req.ClientSoftwareVersion) {
			resp.ErrorCode = int16(kerror.InvalidRequest)
			c.Reply(resp)
			return
		}
		c.Client.Software = req.ClientSoftwareName + " " + req.ClientSoftwareVersion
	}
	if code := checkDestination(req, c.Image().ClusterID, int32(c.Client.Node.View.NodeID)); code != kerror.None {
		resp.ErrorCode = int16(code)
		c.Reply(resp)
		return
	}
	for _, key := range Keys() {
		r := registry[key]
		resp.ApiKeys = append(resp.ApiKeys, apiKey(r))
	}
	if req.Version >= 3 {
		im := c.Image()
		resp.FinalizedFeaturesEpoch = int64(im.LevelsEpoch)
		for _, f := range cluster.Features {
			// Before version 4, clients reject a minimum level of 0 (KAFKA-17011).
			s := kmsg.NewApiVersionsResponseSupportedFeature()
			s.Name, s.MinVersion, s.MaxVersion = f.Name, f.Min, f.Max
			if req.Version >= 4 || f.Min > 0 {
				resp.SupportedFeatures = append(resp.SupportedFeatures, s)
			}
			if level := im.Level(f.Name); level > 0 {
				x := kmsg.NewApiVersionsResponseFinalizedFeature()
				x.Name, x.MinVersionLevel, x.MaxVersionLevel = f.Name, level, level
				resp.FinalizedFeatures = append(resp.FinalizedFeatures, x)
			}
		}
	}
	c.Reply(resp)
}

// checkDestination tells a client that it has reached another node than it meant to (KIP-1242). A node that has not
// joined yet does not know its cluster.
func checkDestination(req *kmsg.ApiVersionsRequest, clusterID string, node int32) kerror.Code {
	switch {
	case req.Version < 5, req.ClusterID == nil && req.NodeID == -1:
	case req.ClusterID == nil, req.NodeID == -1:
		return kerror.InvalidRequest
	case req.NodeID != node, clusterID != "" && *req.ClusterID != clusterID:
		return kerror.RebootstrapRequired
	}
	return kerror.None
}

func apiKey(r *Row) kmsg.ApiVersionsResponseApiKey {
	k := kmsg.NewApiVersionsResponseApiKey()
	k.ApiKey, k.MinVersion, k.MaxVersion = int16(r.Key), r.Min, r.Max
	return k
}

// unsupportedApiVersions returns the response to an ApiVersions request of a version that is not served.
// It tells the client which versions of ApiVersions are.
func unsupportedApiVersions() kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.SetVersion(0)
	resp.ErrorCode = int16(kerror.UnsupportedVersion)
	resp.ApiKeys = append(resp.ApiKeys, apiKey(registry[int16(kmsg.ApiVersions)]))
	return resp
}
