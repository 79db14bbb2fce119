// @ts-check
// The types of the server's JSON, for the scripts that tsc checks. make golden writes this file from the Go types with the same
// names, in testkit/console and protocol/event. Their comments describe the fields.

/**
 * @typedef {object} State
 * @property {string} run
 * @property {number} event
 * @property {number} [last_event]
 * @property {string} at
 * @property {string} cluster_id
 * @property {string} software
 * @property {string} command
 * @property {boolean} read_only
 * @property {boolean} faults
 * @property {boolean} commands
 * @property {boolean} [stale]
 * @property {boolean} records
 * @property {boolean} live
 * @property {Node[]} nodes
 * @property {Topic[]} topics
 * @property {Transaction[]} transactions
 * @property {Group[]} groups
 * @property {string[]} [warnings]
 * @property {number} [told] the newest event of the snapshot, which the store keeps while events advance event
 * @property {any} [saved] describes the session of a saved page
 */

/**
 * @typedef {object} Event
 * @property {number} n
 * @property {number} [node]
 * @property {string} [client]
 * @property {string} [software]
 * @property {number} [connection]
 * @property {number} [client_port]
 * @property {number} [correlation]
 * @property {number} [api]
 * @property {number} [code]
 * @property {number} [real_code]
 * @property {string} [topic]
 * @property {number} [partition]
 * @property {string} [group]
 * @property {string} [txid]
 * @property {number} [pid]
 * @property {number} [epoch]
 * @property {number} [seq]
 * @property {number} [last_seq]
 * @property {number} [want_seq]
 * @property {number} [offset]
 * @property {number} [last_offset]
 * @property {number} [hw]
 * @property {number} [lso]
 * @property {number} [leo]
 * @property {number} [leader]
 * @property {number} [leader_epoch]
 * @property {number} [generation]
 * @property {number} [deliveries]
 * @property {number} [lock_ms]
 * @property {number} [replica]
 * @property {string} [rack]
 * @property {string} [principal]
 * @property {string} [operation]
 * @property {string} [resource]
 * @property {string} [member]
 * @property {string} [replaces]
 * @property {string} [assignor]
 * @property {boolean} [assigned]
 * @property {string} [action]
 * @property {string} [dead_letter_topic]
 * @property {number} [dead_letter_partition]
 * @property {number} [dead_letter_offset]
 * @property {string} [rule]
 * @property {string} [outcome]
 * @property {boolean} [lasting]
 * @property {number} [for_ms]
 * @property {string} [forwarded]
 * @property {string} [delivered]
 * @property {string} [rejected]
 * @property {string} [served]
 * @property {string} [digests]
 * @property {string} [digests_without_headers]
 * @property {string} [abandoned]
 * @property {string} [from]
 * @property {string} [state]
 * @property {string} [reason]
 * @property {string} [client_reason]
 * @property {string} at in RFC 3339
 * @property {string} kind
 * @property {string} text the description for people
 * @property {number} [took_us]
 * @property {string} [about] the item that the entry of a duplicate selects
 */

/**
 * @typedef {object} Node
 * @property {number} id
 * @property {string} address
 * @property {boolean} controller
 * @property {string} state
 * @property {boolean} [starting]
 * @property {string} [rack]
 * @property {string} [console]
 */

/**
 * @typedef {object} Topic
 * @property {string} name
 * @property {string} [id]
 * @property {boolean} internal
 * @property {Partition[]} partitions
 * @property {number} [omitted]
 */

/**
 * @typedef {object} Transaction
 * @property {string} id
 * @property {number} coordinator
 * @property {string} state
 * @property {number} pid
 * @property {number} epoch
 * @property {number} timeout_ms
 * @property {number} started_ms
 * @property {TopicAndPart[]} partitions
 */

/**
 * @typedef {object} Group
 * @property {string} id
 * @property {string} type
 * @property {string} state
 * @property {number} generation
 * @property {Member[]} members
 * @property {Offset[]} offsets
 */

/**
 * @typedef {object} Partition
 * @property {number} partition
 * @property {number} leader
 * @property {number} leader_epoch
 * @property {number[]} replicas
 * @property {number[]} isr
 * @property {number} start
 * @property {number} lso
 * @property {number} hw
 * @property {number} leo
 * @property {Batch[]} batches
 * @property {Producer[]} producers
 * @property {Replica[]} [raft]
 * @property {Reader[]} [readers]
 * @property {Counts} counts
 * @property {Doubled[]} [doubled]
 * @property {Loss[]} [lost]
 */

/**
 * @typedef {object} TopicAndPart
 * @property {string} topic
 * @property {number} partition
 */

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {string} client
 * @property {string} protocol
 * @property {number} epoch
 * @property {TopicAndPart[]} assignment
 * @property {TopicAndPart[]} [target]
 * @property {TopicAndPart[]} [gives_up]
 * @property {Wait[]} [waits_for]
 */

/**
 * @typedef {object} Offset
 * @property {string} topic
 * @property {number} partition
 * @property {number} committed
 * @property {number} lag
 * @property {Delivered[]} [records]
 * @property {number} [more]
 */

/**
 * @typedef {object} Batch
 * @property {number} base
 * @property {number} last
 * @property {number} pid
 * @property {number} epoch
 * @property {number} seq
 * @property {number} last_seq
 * @property {number} leader_epoch
 * @property {boolean} txn
 * @property {string} [control]
 * @property {string} outcome
 * @property {number} crc
 * @property {Record[]} [records]
 * @property {number} [compacted]
 * @property {Repeat[]} [copies]
 * @property {boolean} [checked]
 * @property {number} [mistaken]
 */

/**
 * @typedef {object} Producer
 * @property {number} pid
 * @property {number} epoch
 * @property {number} last_seq
 * @property {number} txn_start
 * @property {Remembered[]} window
 */

/**
 * @typedef {object} Replica
 * @property {number} node
 * @property {string} role
 * @property {number} term
 * @property {number} leo
 */

/**
 * @typedef {object} Reader
 * @property {string} client
 * @property {string} rack
 * @property {number} node
 * @property {number} connection
 */

/**
 * @typedef {object} Counts
 * @property {number} end
 * @property {number} stored
 * @property {number} replicated
 * @property {number} readable
 * @property {number} open
 * @property {boolean} [at_most]
 * @property {boolean} [counting]
 * @property {number} checked
 * @property {number} duplicates
 * @property {number} repeated
 * @property {number} times
 * @property {number} lost
 * @property {number} pending
 * @property {number} unanswered
 * @property {number} dropped
 * @property {number} sent
 * @property {number} acknowledged
 */

/**
 * @typedef {object} Doubled
 * @property {number} base
 * @property {number} last
 * @property {Repeat[]} copies
 */

/**
 * @typedef {object} Loss
 * @property {number} offset
 * @property {number} last_offset
 * @property {number} leader_epoch
 * @property {boolean} replicated
 * @property {number} n
 */

/**
 * @typedef {object} Wait
 * @property {string} topic
 * @property {number} partition
 * @property {string} member
 */

/**
 * @typedef {object} Delivered
 * @property {number} first
 * @property {number} last
 * @property {string} state
 * @property {number} deliveries
 * @property {string} [member]
 * @property {number} [until_ms]
 * @property {any} [letter] the dead letter of the records, from the events
 */

/**
 * @typedef {object} Record
 * @property {number} offset
 * @property {string} key
 * @property {string} value
 */

/**
 * @typedef {object} Repeat
 * @property {number} offset
 * @property {number} count
 * @property {number} of_partition
 * @property {number} of_offset
 */

/**
 * @typedef {object} Remembered
 * @property {number} seq
 * @property {number} last_seq
 * @property {number} base
 */

export {}
