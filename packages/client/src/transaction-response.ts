import type { DeleteRangeResponse, PutResponse, ResponseOp, TxnResponse } from 'synod/internal/wire'
import type { Namespace } from './namespace.ts'
import type { AnswerOf, Deleted, Operation, Outcome, Stored } from './transaction.ts'

// Converts etcd's responses to the results that callers get. `namespace` removes the client's prefix from each key.

/** Converts etcd's response for the whole transaction to what the caller gets. */
export function outcomeOf(
  { succeeded, header, responses }: TxnResponse,
  namespace: Namespace,
): Outcome<Operation[], Operation[]> {
  return { succeeded, revision: header.revision, answers: responses.map((response) => answerOf(response, namespace)) }
}

/** Converts etcd's response for one operation to an element of `Outcome.answers`. */
function answerOf(response: ResponseOp, namespace: Namespace): AnswerOf<Operation> {
  if (response?.type === 'range')
    return { entries: response.kvs.map((kv) => namespace.entry(kv)), count: response.count }
  if (response?.type === 'deleteRange') return deletedOf(response, namespace)
  if (response?.type === 'put') return storedOf(response, namespace)
  // What remains is an empty response, or that of a nested transaction. Neither occurs with this client's requests.
  return { revision: response?.header.revision ?? 0 }
}

export function storedOf({ header: { revision }, prevKv }: PutResponse, namespace: Namespace): Stored {
  return prevKv === undefined ? { revision } : { revision, previous: namespace.entry(prevKv) }
}

export function deletedOf({ deleted, prevKvs }: DeleteRangeResponse, namespace: Namespace): Deleted {
  return prevKvs.length === 0 ? { deleted } : { deleted, previous: prevKvs.map((kv) => namespace.entry(kv)) }
}
