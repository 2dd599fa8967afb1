import type { Endpoint } from '../../bench/src/endpoint.ts'
import { CallFailed } from '../../bench/src/endpoint.ts'
import {
  deleteRequest,
  lockRequest,
  paths,
  putRequest,
  rangeRequest,
  readDeleted,
  readRange,
  readRevision,
  readTxn,
  type TxnOperation,
  txnRequest,
} from '../../bench/src/etcd-api.ts'
import type { Request, Change, Guard, Operation, Outcome } from './history.ts'

/** All keys of a run begin with this; nothing else writes such keys. */
export const prefix = 'chaos/'
/** The keys that the workload writes and reads. */
export const workloadPrefix = `${prefix}keys/`

/** Options for sending a request. */
export interface SendOptions {
  readonly endpoint: Endpoint
  readonly timeoutMs: number
  /** Whether to wrap a single operation in a transaction, which must behave the same. */
  readonly asTxn: boolean
}

/** Sends the requests of all clients, and records the outcomes. */
export class Requests {
  readonly operations: Operation[] = []
  /** Numbers all requests and responses. The clients share one thread, so the order is exact. */
  private events = 0

  async send(client: number, request: Request, sendOptions: SendOptions): Promise<Outcome> {
    const invoked = this.events++
    const outcome = await outcomeOf(request, sendOptions)
    this.operations.push({ client, request, invoked, completed: this.events++, outcome })
    return outcome
  }
}

async function outcomeOf(request: Request, sendOptions: SendOptions): Promise<Outcome> {
  try {
    return await execute(request, sendOptions)
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error
    const reason = error.message
    return error.certain ? { type: 'rejected', reason } : { type: 'unknown', reason }
  }
}

async function execute(request: Request, sendOptions: SendOptions): Promise<Outcome> {
  const { endpoint, timeoutMs, asTxn } = sendOptions
  switch (request.type) {
    case 'write':
      return write(request.changes, request.guard, sendOptions)
    case 'delete': {
      const response = readDeleted(await endpoint.call(paths.deleteRange, deleteRequest(request.key), timeoutMs))
      return { type: 'ok', revision: response.revision, changed: response.deleted > 0, found: [] }
    }
    case 'lock': {
      const response = await endpoint.call(
        paths.lock,
        lockRequest(request.name, BigInt(`0x${request.lease}`)),
        timeoutMs,
      )
      return { type: 'ok', revision: readRevision(response), changed: false, found: [] }
    }
    case 'read': {
      // The workload reads either one key or all of its keys, so several keys mean a read of the prefix.
      const [key = '', ...otherKeys] = request.keys
      const options = {
        key: otherKeys.length > 0 ? workloadPrefix : key,
        prefix: otherKeys.length > 0,
        serializable: request.serializable,
        revision: request.at ?? 0,
      }

      if (asTxn) {
        const txn = await endpoint.call(paths.txn, txnRequest({ success: [{ range: options }] }), timeoutMs)
        const { revision, ranges } = readTxn(txn)
        return { type: 'ok', revision, changed: false, found: ranges[0]?.found ?? [] }
      }

      const response = readRange(await endpoint.call(paths.range, rangeRequest(options), timeoutMs))
      return { type: 'ok', revision: response.revision, changed: false, found: response.found }
    }
  }
}

async function write(changes: readonly Change[], guard: Guard | undefined, sendOptions: SendOptions): Promise<Outcome> {
  const { endpoint, timeoutMs, asTxn } = sendOptions
  const [first] = changes
  if (!asTxn && guard === undefined && changes.length === 1 && first?.value !== undefined) {
    const response = await endpoint.call(paths.put, putRequest(first.key, first.value), timeoutMs)
    return { type: 'ok', revision: readRevision(response), changed: true, found: [] }
  }

  const success = changes.map(({ key, value }): TxnOperation =>
    value === undefined ? { delete: key } : { put: { key, value } },
  )
  const failure: TxnOperation[] = guard === undefined ? [] : [{ range: { key: guard.key } }]
  const txn = guard === undefined ? txnRequest({ success }) : txnRequest({ guard, success, failure })

  const response = readTxn(await endpoint.call(paths.txn, txn, timeoutMs))
  const found = response.ranges.flatMap((range) => range.found)
  return { type: 'ok', revision: response.revision, changed: response.succeeded, found }
}
