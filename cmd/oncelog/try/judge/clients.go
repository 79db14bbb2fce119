package judge

// ifItFailed ends the advice for clients whose programs choose the offsets to commit.
const ifItFailed = "If it failed, stop or try again: the offset of a later record covers this one, too."

// NewerSarama recommends the first version that assigns sequence numbers to records that arrive during a retry (IBM/sarama#3362).
const NewerSarama = "Use Sarama 1.46.3 or later: with idempotence, older versions can lose records."

// knownClients lists the recognized libraries and frameworks, each with its wording of the remedies. To add one, add a
// row. The first row whose signs match is used, so frameworks come before the clients that they are built on. A remedy
// that a row omits gets the generic advice.
//
// The signs are a regular expression that matches a line derived from the program (see recognize.go):
//
//	software NAME VERSION    from the ApiVersions request
//	client.id ID             in each request
//	assignor NAME            of its group; few clients have names of their own
//	library NAME VERSION     linked into a Go program
//
// They may also match an argument of the program, or a line that it prints. The first group is the version. A client
// that has signs with and without a version has a second row for the latter; its remedies are in the first row.
//
// A remedy may contain <one thing|another>: the first alternative is for programs that also write to topics, the second
// for the others.
var knownClients = []knownClient{
	{"oncelog", `^client\.id oncelog$`, nil},

	// Frameworks built on the Java client, which all identify as apache-kafka-java.
	{"Kafka Streams", `^client\.id .*-StreamThread-\d+-consumer$`, words{
		useTransaction: "Set processing.guarantee=exactly_once_v2.",
		useIdempotence: "Remove producer.enable.idempotence=false, or set processing.guarantee=exactly_once_v2.",
		waitForWork:    "<Write with to(...). |>What the topology does elsewhere must be done when the operator returns.",
	}},
	{"Spring Cloud Stream", `KafkaTopicProvisioner|spring-cloud-stream-binder-kafka-`, words{
		waitForWork: "<Set spring.cloud.stream.kafka.bindings.NAME.producer.sync=true|Finish the work before the function returns>: " +
			"the offset is then committed after the result is stored.",
		commitOffsets: "Remove spring.cloud.stream.kafka.bindings.NAME.consumer.ackMode, " +
			"or call acknowledge() of the header kafka_acknowledgment when the work on the record is done.",
		checkSends:  "Set spring.cloud.stream.kafka.bindings.NAME.producer.sync=true: a write that fails then fails the function.",
		waitForAcks: "Set spring.cloud.stream.kafka.binder.requiredAcks=all.",
		startAtBeginning: "Set spring.cloud.stream.bindings.NAME.group, " +
			"and spring.cloud.stream.kafka.bindings.NAME.consumer.startOffset=earliest.",
		useIdempotence: "Set spring.cloud.stream.kafka.binder.producerProperties.enable.idempotence=true " +
			"and spring.cloud.stream.kafka.binder.requiredAcks=all.",
		useTransaction: "Set spring.cloud.stream.kafka.binder.transaction.transactionIdPrefix to a value that no other instance has. " +
			"Or make duplicates harmless.",
		readOnlyCommitted: "Set spring.cloud.stream.kafka.binder.consumerProperties.isolation.level=read_committed.",
	}},
	{"Spring Kafka", `KafkaMessageListenerContainer|spring-kafka-\d`, words{
		waitForWork: "<Wait for each result in the listener: kafkaTemplate.send(...).join()|Finish the work in the listener>. " +
			"The offset is committed after the listener has returned. If it calls acknowledge(), it must do so after the work.",
		commitOffsets: "Remove spring.kafka.listener.ack-mode, " +
			"or call acknowledge() of the Acknowledgment when the work on the record is done.",
		checkSends: "Wait for each result in the listener, kafkaTemplate.send(...).join(), and let its error leave the listener. " +
			"After ten failures the record is skipped, unless a DefaultErrorHandler with another BackOff is set, " +
			"or with transactions a DefaultAfterRollbackProcessor.",
		waitForAcks:      "Set spring.kafka.producer.acks=all.",
		startAtBeginning: "Set spring.kafka.consumer.auto-offset-reset=earliest.",
		useIdempotence:   "Set spring.kafka.producer.properties.enable.idempotence=true and spring.kafka.producer.acks=all.",
		useTransaction: "Set spring.kafka.producer.transaction-id-prefix, or the transactionIdPrefix of your own ProducerFactory, " +
			"to a value that no other instance has. " +
			"Or make duplicates harmless.",
		readOnlyCommitted: "Set spring.kafka.consumer.isolation-level=read_committed.",
	}},
	{"Quarkus", `^client\.id kafka-(?:consumer|producer)-|\bSRMSG18\d{3}\b`, words{
		waitForWork: "<Return the result from an @Incoming and @Outgoing method, or return what Emitter.send(...) gives" +
			"|Finish the work before the @Incoming method returns>. " +
			"With @Acknowledgment(POST_PROCESSING), the offset is committed after that. A method that waits must be @Blocking.",
		commitOffsets: "Remove mp.messaging.incoming.CHANNEL.commit-strategy=ignore, " +
			"and let the method use @Acknowledgment(POST_PROCESSING).",
		checkSends:       "Return what Emitter.send(...) gives from the @Incoming method, so that the record fails if the write fails.",
		waitForAcks:      "Set mp.messaging.outgoing.CHANNEL.acks=all.",
		startAtBeginning: "Set mp.messaging.incoming.CHANNEL.auto.offset.reset=earliest.",
		useIdempotence: "Set mp.messaging.outgoing.CHANNEL.enable.idempotence=true and mp.messaging.outgoing.CHANNEL.acks=all: " +
			"the default of Quarkus is acks=1.",
		useTransaction:    "Write with KafkaTransactions.withTransactionAndAck(message, ...), or make duplicates harmless.",
		readOnlyCommitted: "Set mp.messaging.incoming.CHANNEL.isolation.level=read_committed.",
	}},
	{"Micronaut", `\bMicronaut \(v([\w.-]+)\)|\bio\.micronaut\.|micronaut-kafka-\d`, words{
		waitForWork: "Use @KafkaListener(offsetStrategy = OffsetStrategy.SYNC)" +
			"<, and write with a @KafkaClient method that returns no future: it waits until the result is stored, and @SendTo does not|>.",
		commitOffsets: "Use @KafkaListener(offsetStrategy = OffsetStrategy.SYNC).",
		checkSends: "Use @KafkaListener(errorStrategy = @ErrorStrategy(value = ErrorStrategyValue.RETRY_ON_ERROR, retryCount = 10)): " +
			"by default, a record whose listener failed is skipped.",
		waitForAcks:      "Use @KafkaClient(acks = KafkaClient.Acknowledge.ALL).",
		startAtBeginning: "Use @KafkaListener(offsetReset = OffsetReset.EARLIEST).",
		useTransaction: "Make duplicates harmless: with OffsetStrategy.SEND_TO_TRANSACTION, " +
			"the first result commits the offsets of all records of a poll.",
		readOnlyCommitted: "Use @KafkaListener(isolation = IsolationLevel.READ_COMMITTED).",
	}},
	{"Pekko Connectors", `[.-](?:pekko|akka)\.kafka\.default-dispatcher-`, words{
		waitForWork: "Read with Consumer.committableSource, and end the stream with " +
			"<Producer.committableSink: it commits the offset after the result is stored|Committer.sink, after the work>.",
		commitOffsets:  "Read with Consumer.committableSource, and end the stream with <Producer.committableSink|Committer.sink>.",
		useTransaction: "Use Transactional.source and Transactional.sink, or make duplicates harmless.",
	}},
	{"Vert.x", `\bvert\.x-kafka-consumer-thread-`, words{
		waitForWork: "Read with consumer.poll(...), and call consumer.commit() " +
			"when <the futures of producer.send(...) have succeeded|the work is done> for all records of the poll, " +
			"with enable.auto.commit=false.",
		commitOffsets:  "Call consumer.commit() when the work on all records of a poll is done.",
		checkSends:     "Check the future of producer.send(...). " + ifItFailed,
		useTransaction: "Make duplicates harmless: the Vert.x client commits no offsets in a transaction.",
	}},
	{"apache-kafka-java", `^software apache-kafka-java (\S*)`, nil},

	// Clients built on librdkafka, whose settings have the same names as the Java client's.
	{"Quix Streams", `\[quixstreams\]`, words{
		startAtBeginning: `Use Application(auto_offset_reset="earliest").`,
		useTransaction:   `Use Application(processing_guarantee="exactly-once").`,
		waitForWork: "Call consumer.commit(message) only <after producer.flush()|when the work on the message is done>, " +
			"and get the consumer with get_consumer(auto_commit_enable=False).",
		commitOffsets: "Call consumer.commit(message) when the work on the message is done.",
	}},
	{"FastStream", `^client\.id faststream-(\S+)`, words{
		waitForWork: "Use @broker.subscriber(..., ack_policy=AckPolicy.NACK_ON_ERROR), " +
			"and await <broker.publish(...)|the work> in the handler.",
		commitOffsets: "Use @broker.subscriber(..., ack_policy=AckPolicy.NACK_ON_ERROR): the offset is committed after the handler has returned.",
		checkSends: "Use @broker.subscriber(..., ack_policy=AckPolicy.NACK_ON_ERROR), " +
			"and let the error of broker.publish(...) leave the handler.",
		waitForAcks:       `Use KafkaBroker(acks="all").`,
		joinGroup:         `Use @broker.subscriber(..., group_id="...", auto_offset_reset="earliest").`,
		startAtBeginning:  `Use @broker.subscriber(..., auto_offset_reset="earliest").`,
		useIdempotence:    "Use KafkaBroker(enable_idempotence=True).",
		useTransaction:    "Make duplicates harmless: FastStream commits no offsets in a transaction.",
		readOnlyCommitted: `Use @broker.subscriber(..., isolation_level="read_committed").`,
	}},
	{"confluent-kafka-python", `^software confluent-kafka-python (\S*)`, words{
		waitForWork: "Call consumer.commit(message) only <after producer.flush()|when the work on the message is done>, " +
			`with "enable.auto.commit": False.`,
		commitOffsets:  "Call consumer.commit(message) <after producer.flush()|when the work on the message is done>.",
		checkSends:     "Check the error that the delivery callback of produce() gets. " + ifItFailed,
		useTransaction: "Use a transaction (transactional.id, send_offsets_to_transaction), or make duplicates harmless.",
		addOffsets:     "Add the offsets to the transaction (send_offsets_to_transaction).",
	}},
	{"confluent-kafka-go", `^software confluent-kafka-go (\S*)`, words{
		waitForWork: "Call consumer.CommitMessage(message) only " +
			"when <the delivery reports of its result and of all results before it have come|the work on the message is done>, " +
			"with enable.auto.commit=false.",
		commitOffsets:  "Call consumer.CommitMessage(message) when the work on the message is done.",
		checkSends:     "Check TopicPartition.Error of each delivery report. " + ifItFailed,
		useTransaction: "Use a transaction (transactional.id, SendOffsetsToTransaction), or make duplicates harmless.",
		addOffsets:     "Add the offsets to the transaction (SendOffsetsToTransaction).",
	}},
	{"confluent-kafka-dotnet", `^software confluent-kafka-dotnet (\S*)`, words{
		waitForWork: "Call consumer.Commit(result) only <after await producer.ProduceAsync(...)|when the work on the record is done>, " +
			"with EnableAutoCommit = false.",
		commitOffsets:     "Call consumer.Commit(result) when the work on the record is done.",
		checkSends:        "Use await producer.ProduceAsync(...), which throws an exception if it fails. " + ifItFailed,
		waitForAcks:       "Set Acks = Acks.All.",
		startAtBeginning:  "Set AutoOffsetReset = AutoOffsetReset.Earliest.",
		useIdempotence:    "Set EnableIdempotence = true.",
		joinGroup:         "Set GroupId, and AutoOffsetReset = AutoOffsetReset.Earliest.",
		useTransaction:    "Use a transaction (TransactionalId, SendOffsetsToTransaction), or make duplicates harmless.",
		addOffsets:        "Add the offsets to the transaction (SendOffsetsToTransaction).",
		readOnlyCommitted: "Set IsolationLevel = IsolationLevel.ReadCommitted.",
	}},
	{"confluent-kafka-javascript", `^software confluent-kafka-javascript (\S*)`, words{
		waitForWork: "Use await <producer.send(...)|for the work> in eachMessage: the offset is committed after eachMessage has returned. " +
			"With autoCommit: false, call consumer.commitOffsets([...]) after it, with the offset of the message plus 1.",
		commitOffsets: "Remove autoCommit: false, " +
			"or call consumer.commitOffsets([...]) with its offset plus 1 when the work on a message is done.",
		checkSends:       "Use await producer.send(...) in eachMessage, and let its error leave eachMessage: the record is then read again.",
		waitForAcks:      "Create the producer with kafkaJS: { acks: -1 }.",
		startAtBeginning: "Create the consumer with kafkaJS: { fromBeginning: true }.",
		useIdempotence:   "Create the producer with kafkaJS: { idempotent: true }.",
		useTransaction:   "Use a transaction (transactionalId, transaction.sendOffsets), or make duplicates harmless.",
		addOffsets:       "Add the offsets to the transaction (transaction.sendOffsets).",
	}},
	{"librdkafka", `^software librdkafka (\S*)`, words{
		waitForWork: "Commit the offset of a record only " +
			"when <the delivery reports of its result and of all results before it have come|the work on it is done>, " +
			"with enable.auto.commit=false.",
		commitOffsets:  "Commit the offset of a record when the work on it is done (rd_kafka_commit_message).",
		checkSends:     "Check the error of each delivery report. " + ifItFailed,
		useTransaction: "Use a transaction (transactional.id, rd_kafka_send_offsets_to_transaction), or make duplicates harmless.",
		addOffsets:     "Add the offsets to the transaction (rd_kafka_send_offsets_to_transaction).",
	}},

	// Clients with their own names for settings.
	{"Faust", `^client\.id faust-(\S+)`, words{
		waitForWork:   "Await the <result in the agent, not only the call: await (await topic.send(...))|work in the agent>.",
		commitOffsets: "Remove noack() from the stream, or call event.ack() when the work on the event is done.",
		checkSends: "Await the result in the agent, await (await topic.send(...)), and try again if it fails: " +
			"Faust also commits a record whose agent raised an error.",
		waitForAcks:       "Use faust.App(..., producer_acks=-1).",
		startAtBeginning:  `Use faust.App(..., consumer_auto_offset_reset="earliest").`,
		useIdempotence:    `Use faust.App(..., processing_guarantee="exactly_once").`,
		useTransaction:    "Make duplicates harmless: the transactions of Faust do not keep results from being stored twice.",
		readOnlyCommitted: `Use faust.App(..., processing_guarantee="exactly_once").`,
	}},
	{"aiokafka", `^client\.id aiokafka-(\d\S*)`, words{
		waitForWork: "Use await consumer.commit() only " +
			"when <await producer.send_and_wait(...) has returned|the work is done> for all records that were read, " +
			"with enable_auto_commit=False.",
		commitOffsets:     "Use await consumer.commit() when the work on all records that were read is done.",
		checkSends:        "Use await producer.send_and_wait(...), which raises an error if it fails. " + ifItFailed,
		waitForAcks:       `Set acks="all".`,
		joinGroup:         `Set group_id="..." and auto_offset_reset="earliest".`,
		startAtBeginning:  `Set auto_offset_reset="earliest".`,
		useIdempotence:    "Set enable_idempotence=True.",
		useTransaction:    "Use a transaction (transactional_id, send_offsets_to_transaction), or make duplicates harmless.",
		addOffsets:        "Add the offsets to the transaction (send_offsets_to_transaction).",
		readOnlyCommitted: `Set isolation_level="read_committed".`,
	}},
	{"aiokafka", `^client\.id aiokafka-producer-\d+$`, nil},
	{"kafka-python", `^(?:software|client\.id) kafka-python[ -](\d\S*)`, words{
		waitForWork: "Call consumer.commit() only when the work on all records that were read is done<, after producer.flush()|>, " +
			"with enable_auto_commit=False.",
		commitOffsets:     "Call consumer.commit() when the work on all records that were read is done<, after producer.flush()|>.",
		checkSends:        "Call producer.send(...).get(), which raises an error if it fails. " + ifItFailed,
		waitForAcks:       `Set acks="all".`,
		joinGroup:         `Set group_id="..." and auto_offset_reset="earliest".`,
		startAtBeginning:  `Set auto_offset_reset="earliest".`,
		useIdempotence:    "Set enable_idempotence=True.",
		useTransaction:    "Use a transaction (transactional_id, send_offsets_to_transaction), or make duplicates harmless.",
		addOffsets:        "Add the offsets to the transaction (send_offsets_to_transaction).",
		readOnlyCommitted: `Set isolation_level="read_committed".`,
	}},
	{"NestJS", `\[Nest\] \d+ |^client\.id nestjs-consumer-|^assignor NestReplyPartitionAssigner$`, words{
		waitForWork: "Use await <lastValueFrom(client.emit(...))|for the work> in the handler: " +
			"the offset is committed after the handler has returned.",
		commitOffsets:    "Remove run: { autoCommit: false } from the options of the server.",
		checkSends:       "Use await lastValueFrom(client.emit(...)) in the handler, and throw a KafkaRetriableException if it fails.",
		waitForAcks:      "Set send: { acks: -1 } in the options of the client.",
		startAtBeginning: "Set subscribe: { fromBeginning: true } in the options of the server.",
		useIdempotence:   "Set producer: { idempotent: true, maxInFlightRequests: 1 } in the options of the client.",
		useTransaction:   "Make duplicates harmless: NestJS commits no offsets in a transaction.",
	}},
	{"kafkajs", `^client\.id kafkajs$|^assignor RoundRobinAssigner$|"logger":"kafkajs"`, words{
		waitForWork: "Use await <producer.send(...)|for the work> in eachMessage: the offset is committed after eachMessage has returned. " +
			"In eachBatch, call resolveOffset(...) after it. " +
			"With autoCommit: false, call consumer.commitOffsets([...]) after it, with the offset of the message plus 1.",
		commitOffsets: "Remove autoCommit: false, " +
			"or call consumer.commitOffsets([...]) with its offset plus 1 when the work on a message is done.",
		checkSends:       "Use await producer.send(...) in eachMessage or eachBatch, and let its error leave it: the record is then read again.",
		waitForAcks:      "Use producer.send({ acks: -1, ... }).",
		startAtBeginning: "Use consumer.subscribe({ fromBeginning: true, ... }).",
		useIdempotence:   "Create the producer with idempotent: true and maxInFlightRequests: 1.",
		useTransaction:   "Use a transaction (transactionalId, transaction.sendOffsets), or make duplicates harmless.",
		addOffsets:       "Add the offsets to the transaction (transaction.sendOffsets).",
		finishRevoked:    "In eachBatch, use await heartbeat() before each record, and let its error leave eachBatch. Or use transactions.",
	}},
	{"kafka-go", `^client\.id .*\(github\.com/segmentio/kafka-go\)$|^library github\.com/segmentio/kafka-go v(\S+)`, words{
		waitForWork: "Read with FetchMessage, and call CommitMessages when <WriteMessages has returned|the work is done>. " +
			"ReadMessage commits at once.",
		commitOffsets:    "Call CommitMessages when <WriteMessages has returned|the work on the message is done>.",
		checkSends:       "Check the error of WriteMessages, and do not set Async. " + ifItFailed,
		waitForAcks:      "Set RequiredAcks: kafka.RequireAll for the Writer, which by default waits for nothing.",
		joinGroup:        "Set GroupID and StartOffset: kafka.FirstOffset for the Reader.",
		startAtBeginning: "Set StartOffset: kafka.FirstOffset for the Reader.",
		useIdempotence:   "kafka-go has no idempotent writer: let readers drop duplicates by their key, or use another client.",
		useTransaction:   "Make duplicates harmless: the Reader and the Writer of kafka-go have no transactions.",
		finishRevoked:    "Make duplicates harmless: the Reader of kafka-go does not report revoked partitions.",
	}},
	{"Watermill", `^library github\.com/ThreeDotsLabs/watermill-kafka(?:/v\d+)? v(\S+)`, words{
		waitForWork: "<Return the result from the handler, or call Publish before it returns|Finish the work before the handler returns>: " +
			"the offset is committed after the handler has returned.",
		commitOffsets: "Call message.Ack() when the work on the message is done.",
		checkSends:    "Return the error of Publish from the handler: Watermill then calls it again with the same record.",
		waitForAcks: "Set Producer.RequiredAcks = sarama.WaitForAll in a copy of kafka.DefaultSaramaSyncPublisherConfig(), " +
			"and make that the OverwriteSaramaConfig of the publisher.",
		joinGroup:        "Set ConsumerGroup for the subscriber.",
		startAtBeginning: "Set Consumer.Offsets.Initial = sarama.OffsetOldest in OverwriteSaramaConfig of the subscriber.",
		useIdempotence: "Set Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1 " +
			"in a copy of kafka.DefaultSaramaSyncPublisherConfig(), and make that the OverwriteSaramaConfig of the publisher. " + NewerSarama,
		updateClient:      NewerSarama,
		useTransaction:    "Make duplicates harmless: Watermill commits no offsets in a transaction.",
		readOnlyCommitted: "Set Consumer.IsolationLevel = sarama.ReadCommitted in OverwriteSaramaConfig of the subscriber.",
	}},
	{"Watermill", `^client\.id watermill$`, nil},
	{"sarama", `^client\.id sarama$|^software sarama v?(\S+)|^library github\.com/IBM/sarama v(\S+)`, words{
		waitForWork: "Call session.MarkMessage <after SendMessage has returned. " +
			"With an AsyncProducer, call it when the results of this record and of all before it have come out of Successes() " +
			"(Producer.Return.Successes = true)" +
			"|when the work on the message is done>.",
		commitOffsets: "Call session.MarkMessage when the work on the message is done, " +
			"and session.Commit() if Consumer.Offsets.AutoCommit.Enable is false.",
		checkSends: "Return the error of SendMessage, or the one from Errors() of an AsyncProducer, from ConsumeClaim: " +
			"the next call of Consume then reads the record again.",
		waitForAcks:      "Set Producer.RequiredAcks = sarama.WaitForAll.",
		joinGroup:        "Use sarama.NewConsumerGroup, and set Consumer.Offsets.Initial = sarama.OffsetOldest.",
		startAtBeginning: "Set Consumer.Offsets.Initial = sarama.OffsetOldest.",
		useIdempotence: "Set Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1. " +
			NewerSarama,
		updateClient:      NewerSarama,
		useTransaction:    "Use a transaction (Producer.Transaction.ID, AddMessageToTxnWithGroupMetadata), or make duplicates harmless.",
		addOffsets:        "Add the offsets to the transaction (AddMessageToTxnWithGroupMetadata).",
		readOnlyCommitted: "Set Consumer.IsolationLevel = sarama.ReadCommitted.",
		finishRevoked:     "Return from ConsumeClaim when session.Context() is done or claim.Messages() is closed. Or use transactions.",
	}},
	{"franz-go", `^software kgo v?(\S+)|^library github\.com/twmb/franz-go v(\S+)`, words{
		waitForWork: "Call CommitRecords only <after ProduceSync has returned|when the work on the records is done>, " +
			"with kgo.DisableAutoCommit().",
		commitOffsets:     "Call CommitRecords <after ProduceSync has returned|when the work on the records is done>.",
		checkSends:        "Check FirstErr() of ProduceSync, or the error that the promise of Produce gets. " + ifItFailed,
		waitForAcks:       "Use kgo.RequiredAcks(kgo.AllISRAcks()).",
		joinGroup:         "Use kgo.ConsumerGroup(...).",
		startAtBeginning:  "Use kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()).",
		useIdempotence:    "Remove kgo.DisableIdempotentWrite().",
		useTransaction:    "Use a transaction (kgo.NewGroupTransactSession), or make duplicates harmless.",
		addOffsets:        "Use kgo.NewGroupTransactSession, which adds the offsets to the transaction.",
		readOnlyCommitted: "Use kgo.FetchIsolationLevel(kgo.ReadCommitted()).",
		finishRevoked:     "Use kgo.BlockRebalanceOnPoll(), and call AllowRebalance when the work on the polled records is done.",
		ackAfterWork: "Call Ack(kgo.AckAccept) of a record only <after ProduceSync has returned|when the work on it is done>, " +
			"and poll again only then: the next poll accepts all records that are not acknowledged.",
		releaseFailed: "Use kgo.AckReject only for records that nobody can process, and kgo.AckRelease for the others: " +
			"then the group delivers them again.",
		renewLocks: "Make duplicates harmless. Locks last longer with share.record.lock.duration.ms, " +
			"or if the program renews them with kgo.AckRenew.",
	}},
}
