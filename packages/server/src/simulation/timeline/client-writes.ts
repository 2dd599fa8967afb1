import { Unknown } from '@synod/client'
import type { Operation, Transaction } from '@synod/client'
import type { Client } from '@synod/client/internal/cluster'
import { isInstance } from 'synod/internal/core'
import { nativeChecksum } from 'synod/internal/runtime'
import { interval } from 'synod/internal/store'
import type { OperationResult } from 'synod/internal/store'
import { WriteCall } from '../../etcd/writes.ts'
import { redirectMethod } from '../node/redirect.ts'
import { machineOf } from '../os/machine.ts'
import { hasWritten, resultText } from './client-results.ts'
import type { StoreResult } from './client-results.ts'
import { begin, settle } from './recording.ts'
import type { Invocation } from './recording.ts'
import type { Text } from './timeline.ts'
import type { Mutation } from './write-tracker.ts'

// Records the writes of Synod's client in the timeline, which is the log of events that a failed simulation prints.
//
// An `Invocation` is an intercepted call of a client's method: `self` is the client, `values` are the arguments, and
// `proceed` runs the real method. The simulated world (`site`) keeps a `history` of every revision that the cluster has
// applied, and `history.writes` matches those revisions with the clients' calls.

/**
 * The store's history normally notices that a write was applied by seeing the revision that the write created. But a
 * transaction whose conditions fail, or a delete that finds no key, may create no revision. So we wrap the server's
 * method `applied`, and tell the history when the server is about to respond to such a write.
 */
export function trackWritesWithoutEffect(): void {
  // In a simulated process, the callback runs in place of the method `original`. `self` is the `WriteCall`, the
  // server's object for one write, and `self.call.peer` says which client has sent that write.
  redirectMethod(WriteCall.prototype, 'applied', ({ process, self, original }, result: OperationResult) => {
    const { writes } = machineOf(process).site.history
    if (result.type === 'txn' && !result.succeeded) writes.appliedWithoutEffect('transaction', self.call.peer)
    if (result.type === 'deleteRange' && result.deleted === 0) writes.appliedWithoutEffect('delete', self.call.peer)
    original(result)
  })
}

/**
 * Records a put, a delete or a transaction. It also tells the store's history what the write asks for. If the client
 * never learns the outcome, the history can then find out whether the write was applied.
 */
export function recordWrite(invocation: Invocation<Client>): unknown {
  const { history } = invocation.site
  const branches = branchesOf(invocation)
  // A transaction is no write if neither its `do` branch nor its `else` branch changes anything.
  const isWrite = branches.some((mutations) => mutations.length > 0)
  const call = begin(invocation, { isWrite })
  if (isWrite) history.writes.began(call, branches)

  // `begin` has added the call to the timeline, and `settle` adds its outcome. On success, it shows the text from
  // `settleAndDescribe`, and on failure it calls its last argument. If the outcome is known, the callback tells
  // `writes.settled` which revision the write has created, where undefined means none.
  const settleAndDescribe = (result: StoreResult): Text => {
    history.writes.settled(call, hasWritten(result) ? result.revision : undefined)
    return resultText(result)
  }
  return settle(call, invocation.proceed(), settleAndDescribe, (error) => {
    // `Unknown` leaves the write in doubt. Any other error means that it has certainly not been applied.
    if (!(error instanceof Unknown)) history.writes.settled(call, undefined)
  })
}

/**
 * What the call would change, as two lists of mutations: one for the case that its conditions hold, and one for the
 * case that they do not. Returns no lists if the arguments are invalid. A mutation has the affected keys, and the
 * checksum of the new value, which is undefined for a delete.
 */
function branchesOf({ self: client, method, values: [keyOrTransaction, value] }: Invocation<Client>): Mutation[][] {
  const mutationsOf = (operation: Operation): Mutation[] => {
    if ('get' in operation) return []

    // The namespace adds the client's key prefix, which gives the keys as the store sees them.
    const { key, rangeEnd } = client.namespace.range('put' in operation ? operation.put : operation.delete)
    const checksum = 'put' in operation ? nativeChecksum(Buffer.from(operation.value)) : undefined
    return [{ keys: interval(key, rangeEnd), checksum }]
  }

  // `put(key, value)` is treated as the transaction `{ do: [{ put: key, value }] }`, and `delete` likewise.
  const transaction = method === 'transaction' ? keyOrTransaction : { do: [{ [method]: keyOrTransaction, value }] }
  try {
    const { do: onSuccess = [], else: onFailure = [] } = transaction as Transaction<Operation[], Operation[]>
    return [onSuccess.flatMap(mutationsOf), onFailure.flatMap(mutationsOf)]
  } catch (error) {
    // The client rejects these arguments too, with a better message.
    if (isInstance(error, TypeError)) return []
    throw error
  }
}
