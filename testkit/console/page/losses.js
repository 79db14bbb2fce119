// The server lists the acknowledged records that a change of the leader has lost. View.lost returns those of a partition.

// recordsIn returns the number of records in some losses.
export const recordsIn = losses => losses.reduce((n, loss) => n + loss.last_offset - loss.offset + 1, 0)
