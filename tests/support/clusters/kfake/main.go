// Command kfake runs franz-go's in-memory cluster, which speaks the Kafka protocol but is not Apache Kafka.
//
//	go run . -like eventhubs
//
// It listens on free ports of 127.0.0.1, prints the addresses, and exits when standard input is closed.
//
// With -like, it imitates a service by offering fewer APIs and versions. Some of these limits come from user
// reports and the rest are assumed, so an imitation is no substitute for the service itself.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// offers lists the APIs of each imitation as key:lowest-highest.
var offers = map[string]string{
	"eventhubs": "0:3-7 1:4-6 2:0-7 3:0-5 8:0-8 9:0-8 10:0-4 11:0-9 12:0-4 13:0-5 14:0-5 15:0-5 16:0-4 17:0-1 18:0-3 19:0-7 20:0-6 22:0-4 23:0-0 32:0-2 36:0-1 37:0-1 42:0-0",
	"msk":       "0:7-9 1:10-12 2:5-6 3:7-11 8:6-8 9:5-7 10:2-3 11:4-7 12:2-4 13:2-4 14:2-5 15:2-5 16:2-4 17:1-1 18:2-3 19:3-7 20:3-6 22:1-4 23:2-4 24:1-3 25:1-3 26:1-3 28:1-3 32:2-4 36:1-2 37:1-3 42:1-2 44:0-1",
	"redpanda":  "0:0-7 1:4-11 2:0-4 3:0-8 8:0-8 9:0-7 10:0-3 11:0-5 12:0-3 13:0-4 14:0-3 15:0-4 16:0-2 17:0-1 18:0-3 19:0-6 20:0-4 21:0-2 22:0-3 23:0-4 29:0-1 30:0-1 31:0-1 32:0-4 33:0-1 35:0-2 36:0-1 37:0-3 42:0-2 44:0-1 45:0-0 46:0-0 47:0-0 48:0-1 49:0-1 61:0-0 65:0-0 66:0-0",
}

type handler = func(kmsg.Request) (kmsg.Response, error, bool)

func always(c *kfake.Cluster, key kmsg.Key, fn handler) {
	c.ControlKey(int16(key), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return fn(r)
	})
}

func offer(c *kfake.Cluster, list string) {
	always(c, kmsg.ApiVersions, func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.ApiVersionsResponse)
		if resp.Version > 3 {
			resp.Version, resp.ErrorCode = 0, kerr.UnsupportedVersion.Code
		}
		for _, word := range strings.Fields(list) {
			var k kmsg.ApiVersionsResponseApiKey
			fmt.Sscanf(word, "%d:%d-%d", &k.ApiKey, &k.MinVersion, &k.MaxVersion)
			resp.ApiKeys = append(resp.ApiKeys, k)
		}
		return resp, nil, true
	})
}

// fewSettings gives topics a few configs, without min.insync.replicas, and brokers none.
func fewSettings(c *kfake.Cluster) {
	always(c, kmsg.DescribeConfigs, func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, asked := range r.(*kmsg.DescribeConfigsRequest).Resources {
			res := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName}
			if asked.ResourceType == kmsg.ConfigResourceTypeTopic {
				for name, value := range map[string]string{"cleanup.policy": "delete", "retention.ms": "604800000", "max.message.bytes": "1048576"} {
					res.Configs = append(res.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value, Source: kmsg.ConfigSourceDefaultConfig})
				}
			}
			resp.Resources = append(resp.Resources, res)
		}
		return resp, nil, true
	})
}

// refuseCluster denies requests about the brokers themselves to every principal.
func refuseCluster(c *kfake.Cluster) {
	code := kerr.ClusterAuthorizationFailed.Code
	always(c, kmsg.DescribeLogDirs, func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		resp.ErrorCode = code
		return resp, nil, true
	})
	always(c, kmsg.ListPartitionReassignments, func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
		resp.ErrorCode = code
		return resp, nil, true
	})
}

// noReplicas makes Metadata list a leader for each partition of "orders", but no replicas. It needs -brokers 1.
func noReplicas(c *kfake.Cluster) {
	address, err := net.ResolveTCPAddr("tcp", c.ListenAddrs()[0])
	if err != nil {
		log.Fatal(err)
	}
	always(c, kmsg.Metadata, func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.MetadataResponse)
		resp.ClusterID = kmsg.StringPtr("kfake")
		resp.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: int32(address.Port)}}
		resp.ControllerID = 0
		if asked := r.(*kmsg.MetadataRequest).Topics; asked == nil || len(asked) > 0 {
			parts := []kmsg.MetadataResponseTopicPartition{{Partition: 0}, {Partition: 1}, {Partition: 2}}
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: kmsg.StringPtr("orders"), Partitions: parts}}
		}
		return resp, nil, true
	})
}

func main() {
	brokers := flag.Int("brokers", 3, "number of brokers")
	like := flag.String("like", "", "eventhubs, msk, redpanda or confluent")
	bare := flag.Bool("no-replicas", false, "list no replicas in Metadata (needs -brokers 1)")
	flag.Parse()

	c, err := kfake.NewCluster(kfake.NumBrokers(*brokers), kfake.SeedTopics(3, "orders"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if list, ok := offers[*like]; ok {
		offer(c, list)
	}
	switch *like {
	case "redpanda":
		fewSettings(c)
	case "confluent":
		refuseCluster(c)
	}
	if *bare {
		noReplicas(c)
	}
	fmt.Println(strings.Join(c.ListenAddrs(), ","))
	io.Copy(io.Discard, os.Stdin)
}
