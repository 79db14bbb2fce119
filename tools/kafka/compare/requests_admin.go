package main

import (
	"bytes"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopics returns a request for a topic with one partition. configs are pairs of a name and a value.
func createTopics(name string, configs ...string) *kmsg.CreateTopicsRequest {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1}
	for i := 0; i < len(configs); i += 2 {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: configs[i], Value: &configs[i+1]})
	}
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: timeoutMillis, Topics: []kmsg.CreateTopicsRequestTopic{t}}
}

func describeConfigs(kind kmsg.ConfigResourceType, name string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}}
}

func setConfig(kind kmsg.ConfigResourceType, resource, name, value string) *kmsg.IncrementalAlterConfigsRequest {
	configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}
	return &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: resource, Configs: configs}},
	}
}

// quotaChange returns a request that sets a quota so high that it throttles no client, even if an edge makes it the default.
func quotaChange(kind, name, key string) *kmsg.AlterClientQuotasRequest {
	return &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: kind, Name: &name}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: 2e9}},
	}}}
}

func quotaQuery(kind, name string) *kmsg.DescribeClientQuotasRequest {
	return &kmsg.DescribeClientQuotasRequest{Components: []kmsg.DescribeClientQuotasRequestComponent{{EntityType: kind, Match: &name}}}
}

func (s *session) createACLs() *kmsg.CreateACLsRequest {
	return &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: s.name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + s.name, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
}

// aclFilter creates an ACL, and returns a filter that selects no other one, whichever field an edge changes.
func (s *session) aclFilter() kmsg.DeleteACLsRequestFilter {
	r := s.createACLs()
	s.do(r)
	s.awaitMetadata()
	c := r.Creations[0]
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: c.ResourceType, ResourceName: &c.ResourceName, ResourcePatternType: c.ResourcePatternType,
		Principal: &c.Principal, Host: &c.Host, Operation: c.Operation, PermissionType: c.PermissionType,
	}
}

func (s *session) upsertUser(iterations int32) *kmsg.AlterUserSCRAMCredentialsRequest {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: s.name, Mechanism: 1, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: bytes.Repeat([]byte{1}, 32)},
	}}
}

var topicTemplates = []template{
	{key: kmsg.Metadata, build: func(s *session) kmsg.Request {
		return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &s.records.name}}}
	}},
	{key: kmsg.DescribeTopicPartitions, build: func(s *session) kmsg.Request {
		return &kmsg.DescribeTopicPartitionsRequest{
			Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: s.records.name}}, ResponsePartitionLimit: 2000,
			Cursor: &kmsg.DescribeTopicPartitionsRequestCursor{Topic: s.records.name},
		}
	}},
	{key: kmsg.CreateTopics, metadata: true, read: readTopic, build: func(s *session) kmsg.Request {
		return createTopics(s.name, "retention.ms", "86400000")
	}},
	{key: kmsg.CreateTopics, variant: "assigned", only: "Replica|NumPartitions", metadata: true, read: readTopic,
		build: func(s *session) kmsg.Request {
			r := createTopics(s.name)
			t := &r.Topics[0]
			t.NumPartitions, t.ReplicationFactor = -1, -1
			t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
			return r
		}},
	{key: kmsg.CreateTopics, variant: "10000-records", only: "NumPartitions", build: func(s *session) kmsg.Request {
		r := createTopics(s.name)
		r.ValidateOnly, r.Topics[0].NumPartitions = true, 199 // the controller writes one record for a topic, and one for each partition
		for i := range 49 {
			r.Topics = append(r.Topics, r.Topics[0])
			r.Topics[i+1].Topic = fmt.Sprint(s.name, "-", i)
		}
		return r
	}},
	{key: kmsg.CreatePartitions, metadata: true, read: readTopic, build: func(s *session) kmsg.Request {
		assignment := []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: []int32{1}}}
		topics := []kmsg.CreatePartitionsRequestTopic{{Topic: s.ownTopic().name, Count: 2, Assignment: assignment}}
		return &kmsg.CreatePartitionsRequest{TimeoutMillis: timeoutMillis, Topics: topics}
	}},
	{key: kmsg.DeleteTopics, metadata: true, read: readTopic, build: func(s *session) kmsg.Request {
		t := s.ownTopic()
		return &kmsg.DeleteTopicsRequest{
			TimeoutMillis: timeoutMillis, TopicNames: []string{t.name}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &t.name}},
		}
	}},
	{key: kmsg.DescribeConfigs, build: func(s *session) kmsg.Request {
		r := describeConfigs(kmsg.ConfigResourceTypeTopic, s.records.name)
		r.Resources[0].ConfigNames = []string{"retention.ms"}
		return r
	}},
	{key: kmsg.AlterConfigs, metadata: true, read: readTopic, build: func(s *session) kmsg.Request {
		return &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: s.ownTopic("segment.ms", "86400000").name,
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("86400000")}},
		}}}
	}},
	{key: kmsg.IncrementalAlterConfigs, metadata: true, read: readTopic, build: func(s *session) kmsg.Request {
		return setConfig(kmsg.ConfigResourceTypeTopic, s.ownTopic("segment.ms", "86400000").name, "retention.ms", "86400000")
	}},
	{key: kmsg.IncrementalAlterConfigs, variant: "list", only: "Op|Value", metadata: true, read: readTopic,
		build: func(s *session) kmsg.Request {
			r := setConfig(kmsg.ConfigResourceTypeTopic, s.ownTopic().name, "cleanup.policy", "compact")
			r.Resources[0].Configs[0].Op = kmsg.IncrementalAlterConfigOpAppend
			return r
		}},
	{key: kmsg.IncrementalAlterConfigs, variant: "group", only: "Name|Op|Value", metadata: true, read: readGroupConfigs,
		build: func(s *session) kmsg.Request {
			return setConfig(kmsg.ConfigResourceTypeGroupConfig, s.name, "consumer.session.timeout.ms", "50000")
		}},
	{key: kmsg.ListConfigResources, lists: true, build: func(*session) kmsg.Request {
		return &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kmsg.ConfigResourceTypeBroker)}}
	}},
	{key: kmsg.DescribeLogDirs, build: func(s *session) kmsg.Request {
		return &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: s.records.name, Partitions: []int32{0}}}}
	}},
	{key: kmsg.ListPartitionReassignments, build: func(s *session) kmsg.Request {
		topics := []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: s.records.name, Partitions: []int32{0}}}
		return &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: timeoutMillis, Topics: topics}
	}},
}

var clusterTemplates = []template{
	{key: kmsg.ApiVersions, build: func(*session) kmsg.Request {
		return &kmsg.ApiVersionsRequest{ClientSoftwareName: "compare", ClientSoftwareVersion: "1.0", NodeID: -1}
	}},
	{key: kmsg.DescribeCluster, build: func(*session) kmsg.Request { return &kmsg.DescribeClusterRequest{EndpointType: 1} }},
	{key: kmsg.SASLHandshake, refused: true, build: func(*session) kmsg.Request { return &kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"} }},
	{key: kmsg.SASLAuthenticate, refused: true, build: func(*session) kmsg.Request {
		return &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00user\x00password")}
	}},
	{key: kmsg.DescribeACLs, build: func(s *session) kmsg.Request {
		f := s.aclFilter()
		return &kmsg.DescribeACLsRequest{
			ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
		}
	}},
	{key: kmsg.DeleteACLs, metadata: true, read: readACLs, build: func(s *session) kmsg.Request {
		return &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{s.aclFilter()}}
	}},
	{key: kmsg.AlterClientQuotas, metadata: true, read: readQuotas, build: func(s *session) kmsg.Request {
		return quotaChange("user", s.name, "producer_byte_rate")
	}},
	{key: kmsg.DescribeClientQuotas, lists: true, build: func(s *session) kmsg.Request { return quotaQuery("user", s.name) }},
	{key: kmsg.AlterUserSCRAMCredentials, metadata: true, read: readUser, build: func(s *session) kmsg.Request { return s.upsertUser(4096) }},
	{key: kmsg.AlterUserSCRAMCredentials, variant: "most-iterations", only: "Iterations", build: func(s *session) kmsg.Request {
		return s.upsertUser(16384)
	}},
	{key: kmsg.AlterUserSCRAMCredentials, variant: "delete", metadata: true, read: readUser, build: func(s *session) kmsg.Request {
		s.do(s.upsertUser(4096))
		return &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: s.name, Mechanism: 1}}}
	}},
	{key: kmsg.DescribeUserSCRAMCredentials, build: func(s *session) kmsg.Request {
		s.do(s.upsertUser(4096))
		s.awaitMetadata()
		return readUser(s, s.name)[0]
	}},
	// This comes last, because Kafka compares each filter of DeleteACLs with each of the ACLs that a grown request creates.
	{key: kmsg.CreateACLs, metadata: true, read: readACLs, build: func(s *session) kmsg.Request { return s.createACLs() }},
}
