package library

// ifItFailed ends the advice for clients whose programs choose the offsets to commit.
const ifItFailed = "If it failed, stop or try again: the offset of a later record covers this one, too."

// The remedies that all clients built on librdkafka share.
const (
	raisePollInterval = "Raise max.poll.interval.ms above the time that the work between two polls takes."
	askForVersions    = "If the client sets api.version.request=false, remove that."
	raiseSession      = "Raise session.timeout.ms, and keep max.poll.interval.ms at least as high."
	lowerTransaction  = "Lower transaction.timeout.ms, and keep message.timeout.ms and socket.timeout.ms at most as high."
)

// outsideBlock ends the advice for a setting of @confluentinc/kafka-javascript. A property of librdkafka overrides its counterpart in the
// kafkaJS block, so only the property works whichever of the two the program has used.
const outsideBlock = ", outside any kafkaJS block."

// NewerSarama recommends the first version that assigns sequence numbers to records that arrive during a retry (IBM/sarama#3362).
const NewerSarama = "Use Sarama 1.46.3 or later: with idempotence, older versions can lose records."

// oneRecordPerSend is the workaround for KafkaJS, which reuses sequence numbers after an error (docs/results/clients.md).
const oneRecordPerSend = "Send one record at a time, and wait for it: otherwise KafkaJS can lose records after an error."

// These are RemoveConflicts for other libraries.
const (
	kafkaJSConflicts = ", and remove any retries: 0, and the option acks of send. "
	saramaConflicts  = ", and remove any Producer.Retry.Max = 0. "
)

// table lists the recognized libraries and frameworks, each with its wording of the remedies. To add one, add a
// row. The first row whose signs match is used, so frameworks come before the clients that they are built on. A remedy
// that a row omits gets the generic advice.
//
// The signs are a regular expression that matches a line derived from the program:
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
var table = []row{
	{Own, `^client\.id oncelog$`, nil},

	// Frameworks built on the Java client, which all identify as apache-kafka-java.
	{"Kafka Streams", `^client\.id .*-StreamThread-\d+-consumer$`, words{
		UseTransaction: "Set processing.guarantee=exactly_once_v2.",
		UseIdempotence: "Set producer.enable.idempotence=true and producer.acks=all" + RemoveConflicts + ".",
		WaitForWork:    "<Write with to(...). |>What the topology does elsewhere must be done when the operator returns.",
	}},
	{"Spring Cloud Stream", `KafkaTopicProvisioner|spring-cloud-stream-binder-kafka-`, words{
		WaitForWork: "<Set spring.cloud.stream.kafka.bindings.NAME.producer.sync=true|Finish the work before the function returns>: " +
			"the offset is then committed after the result is stored.",
		CommitOffsets: "Remove spring.cloud.stream.kafka.bindings.NAME.consumer.ackMode, " +
			"or call acknowledge() of the header kafka_acknowledgment when the work on the record is done.",
		CheckSends:  "Set spring.cloud.stream.kafka.bindings.NAME.producer.sync=true: a write that fails then fails the function.",
		WaitForAcks: "Set spring.cloud.stream.kafka.binder.requiredAcks=all.",
		StartAtBeginning: "Set spring.cloud.stream.bindings.NAME.group, " +
			"and spring.cloud.stream.kafka.bindings.NAME.consumer.startOffset=earliest.",
		UseIdempotence: "Set spring.cloud.stream.kafka.binder.producerProperties.enable.idempotence=true " +
			"and spring.cloud.stream.kafka.binder.requiredAcks=all" + RemoveConflicts + ".",
		UseTransaction: "Set spring.cloud.stream.kafka.binder.transaction.transactionIdPrefix to a value that no other instance has. " +
			"Or make duplicates harmless.",
		ReadOnlyCommitted: "Set spring.cloud.stream.kafka.binder.consumerProperties.isolation.level=read_committed.",
	}},
	{"Spring Kafka", `KafkaMessageListenerContainer|spring-kafka-\d`, words{
		WaitForWork: "<Wait for each result in the listener: kafkaTemplate.send(...).join()|Finish the work in the listener>. " +
			"The offset is committed after the listener has returned. If it calls acknowledge(), it must do so after the work.",
		CommitOffsets: "Remove spring.kafka.listener.ack-mode, " +
			"or call acknowledge() of the Acknowledgment when the work on the record is done.",
		CheckSends: "Wait for each result in the listener, kafkaTemplate.send(...).join(), and let its error leave the listener. " +
			"After ten failures the record is skipped, unless a DefaultErrorHandler with another BackOff is set, " +
			"or with transactions a DefaultAfterRollbackProcessor.",
		WaitForAcks:      "Set spring.kafka.producer.acks=all.",
		StartAtBeginning: "Set spring.kafka.consumer.auto-offset-reset=earliest.",
		UseIdempotence: "Set spring.kafka.producer.properties.enable.idempotence=true and spring.kafka.producer.acks=all" +
			RemoveConflicts + ".",
		UseTransaction: "Set spring.kafka.producer.transaction-id-prefix, or the transactionIdPrefix of your own ProducerFactory, " +
			"to a value that no other instance has. " +
			"Or make duplicates harmless.",
		ReadOnlyCommitted: "Set spring.kafka.consumer.isolation-level=read_committed.",
	}},
	{"Quarkus", `^client\.id kafka-(?:consumer|producer)-|\bSRMSG18\d{3}\b`, words{
		WaitForWork: "<Return the result from an @Incoming and @Outgoing method, or return what Emitter.send(...) gives" +
			"|Finish the work before the @Incoming method returns>. " +
			"With @Acknowledgment(POST_PROCESSING), the offset is committed after that. A method that waits must be @Blocking.",
		CommitOffsets: "Remove mp.messaging.incoming.CHANNEL.commit-strategy=ignore, " +
			"and let the method use @Acknowledgment(POST_PROCESSING).",
		CheckSends:       "Return what Emitter.send(...) gives from the @Incoming method, so that the record fails if the write fails.",
		WaitForAcks:      "Set mp.messaging.outgoing.CHANNEL.acks=all.",
		StartAtBeginning: "Set mp.messaging.incoming.CHANNEL.auto.offset.reset=earliest.",
		UseIdempotence: "Set mp.messaging.outgoing.CHANNEL.enable.idempotence=true and mp.messaging.outgoing.CHANNEL.acks=all" +
			RemoveConflicts + ".",
		UseTransaction:    "Write with KafkaTransactions.withTransactionAndAck(message, ...), or make duplicates harmless.",
		ReadOnlyCommitted: "Set mp.messaging.incoming.CHANNEL.isolation.level=read_committed.",
	}},
	{"Micronaut", `\bMicronaut \(v([\w.-]+)\)|\bio\.micronaut\.|micronaut-kafka-\d`, words{
		WaitForWork: "Use @KafkaListener(offsetStrategy = OffsetStrategy.SYNC)" +
			"<, and write with a @KafkaClient method that returns no future: it waits until the result is stored, and @SendTo does not|>.",
		CommitOffsets: "Use @KafkaListener(offsetStrategy = OffsetStrategy.SYNC).",
		CheckSends: "Use @KafkaListener(errorStrategy = @ErrorStrategy(value = ErrorStrategyValue.RETRY_ON_ERROR, retryCount = 10)): " +
			"by default, a record whose listener failed is skipped.",
		WaitForAcks:      "Use @KafkaClient(acks = KafkaClient.Acknowledge.ALL).",
		StartAtBeginning: "Use @KafkaListener(offsetReset = OffsetReset.EARLIEST).",
		UseTransaction: "Make duplicates harmless: with OffsetStrategy.SEND_TO_TRANSACTION, " +
			"the first result commits the offsets of all records of a poll.",
		ReadOnlyCommitted: "Use @KafkaListener(isolation = IsolationLevel.READ_COMMITTED).",
	}},
	{"Pekko Connectors", `[.-](?:pekko|akka)\.kafka\.default-dispatcher-`, words{
		WaitForWork: "Read with Consumer.committableSource, and end the stream with " +
			"<Producer.committableSink: it commits the offset after the result is stored|Committer.sink, after the work>.",
		CommitOffsets:  "Read with Consumer.committableSource, and end the stream with <Producer.committableSink|Committer.sink>.",
		UseTransaction: "Use Transactional.source and Transactional.sink, or make duplicates harmless.",
	}},
	{"Vert.x", `\bvert\.x-kafka-consumer-thread-`, words{
		WaitForWork: "Read with consumer.poll(...), and call consumer.commit() " +
			"when <the futures of producer.send(...) have succeeded|the work is done> for all records of the poll, " +
			"with enable.auto.commit=false.",
		CommitOffsets:  "Call consumer.commit() when the work on all records of a poll is done.",
		CheckSends:     "Check the future of producer.send(...). " + ifItFailed,
		UseTransaction: "Make duplicates harmless: the Vert.x client commits no offsets in a transaction.",
	}},
	{"apache-kafka-java", `^software apache-kafka-java (\S*)`, nil},

	// Clients built on librdkafka, whose settings have the same names as the Java client's.
	{"Quix Streams", `\[quixstreams\]`, words{
		StartAtBeginning: `Use Application(auto_offset_reset="earliest").`,
		UseTransaction:   `Use Application(processing_guarantee="exactly-once").`,
		WaitForWork: "Call consumer.commit(message) only <after producer.flush()|when the work on the message is done>, " +
			"and get the consumer with get_consumer(auto_commit_enable=False).",
		CommitOffsets: "Call consumer.commit(message) when the work on the message is done.",
	}},
	{"FastStream", `^client\.id faststream-(\S+)`, words{
		WaitForWork: "Use @broker.subscriber(..., ack_policy=AckPolicy.NACK_ON_ERROR), " +
			"and await <broker.publish(...)|the work> in the handler.",
		CommitOffsets: "Use @broker.subscriber(..., ack_policy=AckPolicy.NACK_ON_ERROR): the offset is committed after the handler has returned.",
		CheckSends: "Use @broker.subscriber(..., ack_policy=AckPolicy.NACK_ON_ERROR), " +
			"and let the error of broker.publish(...) leave the handler.",
		WaitForAcks:       `Use KafkaBroker(acks="all").`,
		JoinGroup:         `Use @broker.subscriber(..., group_id="...", auto_offset_reset="earliest").`,
		StartAtBeginning:  `Use @broker.subscriber(..., auto_offset_reset="earliest").`,
		UseIdempotence:    `Use KafkaBroker(enable_idempotence=True, acks="all").`,
		UseTransaction:    "Make duplicates harmless: FastStream commits no offsets in a transaction.",
		ReadOnlyCommitted: `Use @broker.subscriber(..., isolation_level="read_committed").`,
	}},
	{"confluent-kafka-python", `^software confluent-kafka-python (\S*)`, words{
		WaitForWork: "Call consumer.commit(message) only <after producer.flush()|when the work on the message is done>, " +
			`with "enable.auto.commit": False.`,
		CommitOffsets:     "Call consumer.commit(message) <after producer.flush()|when the work on the message is done>.",
		CheckSends:        "Check the error that the delivery callback of produce() gets. " + ifItFailed,
		UseTransaction:    "Use a transaction (transactional.id, send_offsets_to_transaction), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (send_offsets_to_transaction).",
		allowSlowWork:     raisePollInterval,
		allowPauses:       raiseSession,
		abortSooner:       lowerTransaction,
		negotiateVersions: askForVersions,
	}},
	{"confluent-kafka-go", `^software confluent-kafka-go (\S*)`, words{
		WaitForWork: "Call consumer.CommitMessage(message) only " +
			"when <the delivery reports of its result and of all results before it have come|the work on the message is done>, " +
			"with enable.auto.commit=false.",
		CommitOffsets:     "Call consumer.CommitMessage(message) when the work on the message is done.",
		CheckSends:        "Check TopicPartition.Error of each delivery report. " + ifItFailed,
		UseTransaction:    "Use a transaction (transactional.id, SendOffsetsToTransaction), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (SendOffsetsToTransaction).",
		allowSlowWork:     raisePollInterval,
		allowPauses:       raiseSession,
		abortSooner:       lowerTransaction,
		negotiateVersions: askForVersions,
	}},
	{"confluent-kafka-dotnet", `^software confluent-kafka-dotnet (\S*)`, words{
		WaitForWork: "Call consumer.Commit(result) only <after await producer.ProduceAsync(...)|when the work on the record is done>, " +
			"with EnableAutoCommit = false.",
		CommitOffsets:     "Call consumer.Commit(result) when the work on the record is done.",
		CheckSends:        "Use await producer.ProduceAsync(...), which throws an exception if it fails. " + ifItFailed,
		WaitForAcks:       "Set Acks = Acks.All.",
		StartAtBeginning:  "Set AutoOffsetReset = AutoOffsetReset.Earliest.",
		UseIdempotence:    "Set EnableIdempotence = true and Acks = Acks.All, and remove any MessageSendMaxRetries = 0 or MaxInFlight above 5.",
		JoinGroup:         "Set GroupId, and AutoOffsetReset = AutoOffsetReset.Earliest.",
		UseTransaction:    "Use a transaction (TransactionalId, SendOffsetsToTransaction), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (SendOffsetsToTransaction).",
		ReadOnlyCommitted: "Set IsolationLevel = IsolationLevel.ReadCommitted.",
		commitNowhereElse: "Set EnableAutoCommit = false.",
		allowSlowWork:     "Raise MaxPollIntervalMs above the time that the work between two calls of Consume takes.",
		allowPauses:       "Raise SessionTimeoutMs, and keep MaxPollIntervalMs at least as high.",
		abortSooner:       "Lower TransactionTimeoutMs, and keep MessageTimeoutMs and SocketTimeoutMs at most as high.",
		negotiateVersions: "If the client sets ApiVersionRequest = false, remove that.",
	}},
	{"confluent-kafka-javascript", `^software confluent-kafka-javascript (\S*)`, words{
		WaitForWork: "Use await <producer.send(...)|for the work> in eachMessage: the offset is committed after eachMessage has returned. " +
			"With autoCommit: false, call consumer.commitOffsets([...]) after it, with the offset of the message plus 1.",
		CommitOffsets: "Remove autoCommit: false, " +
			"or call consumer.commitOffsets([...]) with its offset plus 1 when the work on a message is done.",
		CheckSends:       "Use await producer.send(...) in eachMessage, and let its error leave eachMessage: the record is then read again.",
		WaitForAcks:      "Create the producer with 'acks': -1" + outsideBlock,
		StartAtBeginning: "Create the consumer with 'auto.offset.reset': 'earliest'" + outsideBlock,
		UseIdempotence: "Create the producer with 'enable.idempotence': true and 'acks': -1" + outsideBlock +
			" Remove any retries of 0, and any limit above 5 for requests in flight.",
		UseTransaction:    "Use a transaction (transactionalId, transaction.sendOffsets), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (transaction.sendOffsets).",
		ReadOnlyCommitted: "Create the consumer with 'isolation.level': 'read_committed'" + outsideBlock,
		commitNowhereElse: "Create the consumer with 'enable.auto.commit': false" + outsideBlock,
		allowSlowWork:     raisePollInterval,
		allowPauses:       raiseSession,
		abortSooner:       lowerTransaction,
		negotiateVersions: askForVersions,
	}},
	{"librdkafka", `^software librdkafka (\S*)`, words{
		WaitForWork: "Commit the offset of a record only " +
			"when <the delivery reports of its result and of all results before it have come|the work on it is done>, " +
			"with enable.auto.commit=false.",
		CommitOffsets:     "Commit the offset of a record when the work on it is done (rd_kafka_commit_message).",
		CheckSends:        "Check the error of each delivery report. " + ifItFailed,
		UseTransaction:    "Use a transaction (transactional.id, rd_kafka_send_offsets_to_transaction), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (rd_kafka_send_offsets_to_transaction).",
		allowSlowWork:     raisePollInterval,
		allowPauses:       raiseSession,
		abortSooner:       lowerTransaction,
		negotiateVersions: askForVersions,
	}},

	// Clients with their own names for settings.
	{"Faust", `^client\.id faust-(\S+)`, words{
		WaitForWork:   "Await the <result in the agent, not only the call: await (await topic.send(...))|work in the agent>.",
		CommitOffsets: "Remove noack() from the stream, or call event.ack() when the work on the event is done.",
		CheckSends: "Await the result in the agent, await (await topic.send(...)), and try again if it fails: " +
			"Faust also commits a record whose agent raised an error.",
		WaitForAcks:       "Use faust.App(..., producer_acks=-1).",
		StartAtBeginning:  `Use faust.App(..., consumer_auto_offset_reset="earliest").`,
		UseIdempotence:    `Use faust.App(..., processing_guarantee="exactly_once").`,
		UseTransaction:    "Make duplicates harmless: the transactions of Faust do not keep results from being stored twice.",
		ReadOnlyCommitted: `Use faust.App(..., processing_guarantee="exactly_once").`,
	}},
	{"aiokafka", `^client\.id aiokafka-(\d\S*)`, words{
		WaitForWork: "Use await consumer.commit() only " +
			"when <await producer.send_and_wait(...) has returned|the work is done> for all records that were read, " +
			"with enable_auto_commit=False.",
		CommitOffsets:     "Use await consumer.commit() when the work on all records that were read is done.",
		CheckSends:        "Use await producer.send_and_wait(...), which raises an error if it fails. " + ifItFailed,
		WaitForAcks:       `Set acks="all".`,
		JoinGroup:         `Set group_id="..." and auto_offset_reset="earliest".`,
		StartAtBeginning:  `Set auto_offset_reset="earliest".`,
		UseIdempotence:    `Set enable_idempotence=True and acks="all".`,
		UseTransaction:    "Use a transaction (transactional_id, send_offsets_to_transaction), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (send_offsets_to_transaction).",
		ReadOnlyCommitted: `Set isolation_level="read_committed".`,
		commitNowhereElse: "Set enable_auto_commit=False.",
	}},
	{"aiokafka", `^client\.id aiokafka-producer-\d+$`, nil},
	{"kafka-python", `^(?:software|client\.id) kafka-python[ -](\d\S*)`, words{
		WaitForWork: "Call consumer.commit() only when the work on all records that were read is done<, after producer.flush()|>, " +
			"with enable_auto_commit=False.",
		CommitOffsets:    "Call consumer.commit() when the work on all records that were read is done<, after producer.flush()|>.",
		CheckSends:       "Call producer.send(...).get(), which raises an error if it fails. " + ifItFailed,
		WaitForAcks:      `Set acks="all".`,
		JoinGroup:        `Set group_id="..." and auto_offset_reset="earliest".`,
		StartAtBeginning: `Set auto_offset_reset="earliest".`,
		UseIdempotence: `Set enable_idempotence=True and acks="all", ` +
			"and remove any retries=0 or max_in_flight_requests_per_connection above 5.",
		UseTransaction:    "Use a transaction (transactional_id, send_offsets_to_transaction), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (send_offsets_to_transaction).",
		ReadOnlyCommitted: `Set isolation_level="read_committed".`,
		commitNowhereElse: "Set enable_auto_commit=False.",
		negotiateVersions: "If the client sets api_version, remove that.",
	}},
	{"kafka-python", `^client\.id kafka-python-producer-\d+$`, nil},
	{"NestJS", `\[Nest\] \d+ |^client\.id nestjs-consumer-|^assignor NestReplyPartitionAssigner$`, words{
		WaitForWork: "Use await <lastValueFrom(client.emit(...))|for the work> in the handler: " +
			"the offset is committed after the handler has returned.",
		CommitOffsets:    "Remove run: { autoCommit: false } from the options of the server.",
		CheckSends:       "Use await lastValueFrom(client.emit(...)) in the handler, and throw a KafkaRetriableException if it fails.",
		WaitForAcks:      "Set send: { acks: -1 } in the options of the client.",
		StartAtBeginning: "Set subscribe: { fromBeginning: true } in the options of the server.",
		UseIdempotence: "Set producer: { idempotent: true, maxInFlightRequests: 1 } in the options of the client" +
			kafkaJSConflicts + oneRecordPerSend,
		UseTransaction: "Make duplicates harmless: NestJS commits no offsets in a transaction.",
	}},
	{"kafkajs", `^client\.id kafkajs$|^assignor RoundRobinAssigner$|"logger":"kafkajs"`, words{
		WaitForWork: "Use await <producer.send(...)|for the work> in eachMessage: the offset is committed after eachMessage has returned. " +
			"In eachBatch, call resolveOffset(...) after it. " +
			"With autoCommit: false, call consumer.commitOffsets([...]) after it, with the offset of the message plus 1.",
		CommitOffsets: "Remove autoCommit: false, " +
			"or call consumer.commitOffsets([...]) with its offset plus 1 when the work on a message is done.",
		CheckSends:        "Use await producer.send(...) in eachMessage or eachBatch, and let its error leave it: the record is then read again.",
		WaitForAcks:       "Use producer.send({ acks: -1, ... }).",
		StartAtBeginning:  "Use consumer.subscribe({ fromBeginning: true, ... }).",
		UseIdempotence:    "Create the producer with idempotent: true and maxInFlightRequests: 1" + kafkaJSConflicts + oneRecordPerSend,
		UseTransaction:    "Use a transaction (transactionalId, transaction.sendOffsets), or make duplicates harmless.",
		AddOffsets:        "Add the offsets to the transaction (transaction.sendOffsets).",
		FinishRevoked:     "In eachBatch, use await heartbeat() before each record, and let its error leave eachBatch. Or use transactions.",
		commitNowhereElse: "Run the consumer with autoCommit: false.",
		allowSlowWork:     "Call heartbeat() during long work, and keep sessionTimeout and rebalanceTimeout above the time of one step.",
	}},
	{"kafka-go", `^client\.id .*\(github\.com/segmentio/kafka-go\)$|^library github\.com/segmentio/kafka-go v(\S+)`, words{
		WaitForWork: "Read with FetchMessage, and call CommitMessages when <WriteMessages has returned|the work is done>. " +
			"ReadMessage commits at once.",
		CommitOffsets:    "Call CommitMessages when <WriteMessages has returned|the work on the message is done>.",
		CheckSends:       "Check the error of WriteMessages, and do not set Async. " + ifItFailed,
		WaitForAcks:      "Set RequiredAcks: kafka.RequireAll for the Writer, which by default waits for nothing.",
		JoinGroup:        "Set GroupID and StartOffset: kafka.FirstOffset for the Reader, and remove any Partition.",
		StartAtBeginning: "Set StartOffset: kafka.FirstOffset for the Reader.",
		UseIdempotence:   "kafka-go has no idempotent writer: let readers drop duplicates by their key, or use another client.",
		UseTransaction:   "Make duplicates harmless: the Reader and the Writer of kafka-go have no transactions.",
		FinishRevoked:    "Make duplicates harmless: the Reader of kafka-go does not report revoked partitions.",
		allowSlowWork:    "Raise RebalanceTimeout of the Reader.",
	}},
	{"Watermill", `^library github\.com/ThreeDotsLabs/watermill-kafka(?:/v\d+)? v(\S+)`, words{
		WaitForWork: "<Return the result from the handler, or call Publish before it returns|Finish the work before the handler returns>: " +
			"the offset is committed after the handler has returned.",
		CommitOffsets: "Call message.Ack() when the work on the message is done.",
		CheckSends:    "Return the error of Publish from the handler: Watermill then calls it again with the same record.",
		WaitForAcks: "Set Producer.RequiredAcks = sarama.WaitForAll in a copy of kafka.DefaultSaramaSyncPublisherConfig(), " +
			"and make that the OverwriteSaramaConfig of the publisher.",
		JoinGroup:        "Set ConsumerGroup for the subscriber.",
		StartAtBeginning: "Set Consumer.Offsets.Initial = sarama.OffsetOldest in OverwriteSaramaConfig of the subscriber.",
		UseIdempotence: "Set Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1 " +
			"in a copy of kafka.DefaultSaramaSyncPublisherConfig(), and make that the OverwriteSaramaConfig of the publisher" +
			saramaConflicts + NewerSarama,
		UpdateClient:      NewerSarama,
		UseTransaction:    "Make duplicates harmless: Watermill commits no offsets in a transaction.",
		ReadOnlyCommitted: "Set Consumer.IsolationLevel = sarama.ReadCommitted in OverwriteSaramaConfig of the subscriber.",
	}},
	{"Watermill", `^client\.id watermill$`, nil},
	{"sarama", `^client\.id sarama$|^software sarama v?(\S+)|^library github\.com/IBM/sarama v(\S+)`, words{
		WaitForWork: "Call session.MarkMessage <after SendMessage has returned. " +
			"With an AsyncProducer, call it when the results of this record and of all before it have come out of Successes() " +
			"(Producer.Return.Successes = true)" +
			"|when the work on the message is done>.",
		CommitOffsets: "Call session.MarkMessage when the work on the message is done, " +
			"and session.Commit() if Consumer.Offsets.AutoCommit.Enable is false.",
		CheckSends: "Return the error of SendMessage, or the one from Errors() of an AsyncProducer, from ConsumeClaim: " +
			"the next call of Consume then reads the record again.",
		WaitForAcks:      "Set Producer.RequiredAcks = sarama.WaitForAll.",
		JoinGroup:        "Use sarama.NewConsumerGroup, and set Consumer.Offsets.Initial = sarama.OffsetOldest.",
		StartAtBeginning: "Set Consumer.Offsets.Initial = sarama.OffsetOldest.",
		UseIdempotence: "Set Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1" +
			saramaConflicts + NewerSarama,
		UpdateClient: NewerSarama,
		UseTransaction: "Use a transaction (Producer.Transaction.ID, AddMessageToTxnWithGroupMetadata), or make duplicates harmless. " +
			"A transaction needs Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1.",
		AddOffsets:        "Add the offsets to the transaction (AddMessageToTxnWithGroupMetadata).",
		ReadOnlyCommitted: "Set Consumer.IsolationLevel = sarama.ReadCommitted.",
		FinishRevoked:     "Return from ConsumeClaim when session.Context() is done or claim.Messages() is closed. Or use transactions.",
		commitNowhereElse: "Set Consumer.Offsets.AutoCommit.Enable = false.",
		allowSlowWork:     "Raise Consumer.Group.Rebalance.Timeout above the time that the work on one message takes.",
		negotiateVersions: "If the program sets Version, remove that, or set it to sarama.V2_1_0_0 or later.",
	}},
	{"franz-go", `^software kgo v?(\S+)|^library github\.com/twmb/franz-go v(\S+)`, words{
		WaitForWork: "Call CommitRecords only <after ProduceSync has returned|when the work on the records is done>, " +
			"with kgo.DisableAutoCommit() in place of any kgo.GreedyAutoCommit() or kgo.AutoCommitMarks().",
		CommitOffsets:     "Call CommitRecords <after ProduceSync has returned|when the work on the records is done>.",
		CheckSends:        "Check FirstErr() of ProduceSync, or the error that the promise of Produce gets. " + ifItFailed,
		WaitForAcks:       "Use kgo.RequiredAcks(kgo.AllISRAcks()).",
		JoinGroup:         "Use kgo.ConsumerGroup(...), with kgo.ConsumeTopics in place of any kgo.ConsumePartitions.",
		StartAtBeginning:  "Use kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), and remove any kgo.ConsumeStartOffset.",
		UseIdempotence:    "Remove kgo.DisableIdempotentWrite(), and any kgo.RequiredAcks or kgo.MaxProduceRequestsInflightPerBroker.",
		UseTransaction:    "Use a transaction (kgo.NewGroupTransactSession), or make duplicates harmless.",
		AddOffsets:        "Use kgo.NewGroupTransactSession: GroupTransactSession.End adds the offsets to the transaction.",
		ReadOnlyCommitted: "Use kgo.FetchIsolationLevel(kgo.ReadCommitted()).",
		FinishRevoked:     "Use kgo.BlockRebalanceOnPoll(), and call AllowRebalance when the work on the polled records is done.",
		AckAfterWork: "Call Ack(kgo.AckAccept) of a record only <after ProduceSync has returned|when the work on it is done>, " +
			"and poll again only then: the next poll accepts all records that are not acknowledged.",
		ReleaseFailed: "Use kgo.AckReject only for records that nobody can process, and kgo.AckRelease for the others: " +
			"then the group delivers them again.",
		RenewLocks: "Make duplicates harmless. Locks last longer with share.record.lock.duration.ms, " +
			"or if the program renews them with kgo.AckRenew.",
		commitNowhereElse: "Do not commit with calls such as CommitRecords.",
		allowSlowWork: "Raise kgo.RebalanceTimeout above the time for which the work blocks a rebalance, " +
			"or take fewer records with PollRecords.",
		negotiateVersions: "If the client has kgo.MaxVersions, remove that.",
	}},
}
