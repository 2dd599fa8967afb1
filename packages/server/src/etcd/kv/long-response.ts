import type { Unary } from 'synod/internal/grpc'
import { errors, Pace } from 'synod/internal/store'
import type { KeyValue, LateReader, RangeRequest, RangeResult, ResponseOp, Steps } from 'synod/internal/store'
import type { TxnRequest, TxnResult, UnreadPairs } from 'synod/internal/store'
import { writeDeleteRangeResult, writeRangeResult, writeRevisionHeader } from 'synod/internal/wire'
import { leaveOpen, refuse } from '../failures.ts'
import type { Needs } from '../parts.ts'
import { answerInSteps } from './held-steps.ts'
import { ResponseParts, sharedValueBytes } from './response-parts.ts'
import { encodedBytes, measuredPairsMax } from './response-size.ts'

type Parts = Needs<'member' | 'responses'>

/** The protobuf field number of each kind of result in etcd's `ResponseOp`. */
const opFields = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const
/** The field number of the key-value pairs in each kind of result. */
const pairFields = { range: 2, put: 2, deleteRange: 3 } as const
/** The field numbers of `TxnResponse`. */
const txnFields = { succeeded: 2, responses: 3 } as const

/**
 * A KV response that may have many key-value pairs or large values. It is read and encoded in steps, and shows the
 * store as it was when the request ran. The first step runs at once, and completes most responses.
 *
 * The generators below yield between steps, when `pace` says that a step has done enough work. The store may return a
 * result without its pairs, and hand them to `readLater` instead. They are read when their turn comes to be encoded.
 */
export class LongResponse implements LateReader {
  private readonly etcd: Parts
  private readonly call: Unary
  private readonly reserve: (bytes: number) => boolean
  /** The pairs that the store has left to be read later, by the result that they belong to. */
  private readonly unread = new Map<ResponseOp, UnreadPairs>()
  private readonly pace = new Pace()
  private readonly parts: ResponseParts
  /** After a write, a failure must tell the client that the request may have been applied. */
  private kind: 'read' | 'write' = 'read'

  /**
   * `reserve` claims memory before pairs are encoded. If it returns false, this response is dropped, and the caller
   * handles the request again when there is memory.
   */
  constructor(etcd: Parts, call: Unary, reserve: (bytes: number) => boolean = () => true) {
    this.etcd = etcd
    this.call = call
    this.reserve = reserve
    this.parts = new ResponseParts(etcd.responses.out)
  }

  readLater(result: ResponseOp, pairs: UnreadPairs): void {
    this.unread.set(result, pairs)
  }

  /** Evaluates a request that changes nothing, and responds. */
  read(request: RangeRequest | TxnRequest): void {
    answerInSteps(this.etcd, this.call, this.readSteps(request))
  }

  /** Responds with the result of an operation that has just run. */
  send(result: ResponseOp, kind: 'read' | 'write'): void {
    this.kind = kind
    answerInSteps(this.etcd, this.call, this.sendSteps(result), kind)
  }

  private *readSteps(request: RangeRequest | TxnRequest): Steps<void> {
    const { member, responses } = this.etcd
    const result = yield* member.store.readInSteps(request, responses.pairsMax, this, this.pace)
    if (result.type === 'error') refuse(this.call, result)
    else yield* this.sendSteps(result)
  }

  private *sendSteps(result: ResponseOp): Steps<void> {
    const { parts, call } = this
    parts.add(() => this.etcd.responses.writeHeader(result.revision))
    const isComplete = yield* this.addFields(result)
    if (isComplete) parts.respond(call)
  }

  /**
   * Adds all fields of a result except its header. Returns true if they were added, and false if the response must be
   * dropped, because the call has failed or has to wait for memory.
   */
  private *addFields(result: ResponseOp): Steps<boolean> {
    const { parts } = this
    if (result.type === 'txn') return yield* this.addTxn(result)

    // A deletion begins with its count.
    if (result.type === 'deleteRange')
      parts.add((out) => writeDeleteRangeResult(out, { deleted: result.deleted, prevKvs: [] }))

    const unread = this.unread.get(result)
    const field = pairFields[result.type]
    // `totals` has a range's `count` and `more`. If pairs were left unread, these are known only after reading them.
    let totals: ResponseOp | Pick<RangeResult, 'count' | 'more'> | undefined = result
    if (unread === undefined) yield* parts.addPairs(field, pairsIn(result), this.pace)
    else totals = yield* this.addUnread(field, unread)
    if (totals === undefined) return false

    // A range ends with `more` and `count`.
    if (result.type === 'range' && 'more' in totals) parts.add((out) => writeRangeResult(out, { ...totals, kvs: [] }))
    return true
  }

  /**
   * Reads and adds the pairs that the store left for later. Returns their totals, or undefined to drop the response.
   */
  private *addUnread(field: number, unread: UnreadPairs): Steps<Pick<RangeResult, 'count' | 'more'> | undefined> {
    const kvs: KeyValue[] = []
    const steps = unread.read(kvs, this.pace)
    for (;;) {
      // Each step appends pairs to `kvs`. The last one returns the totals, or an error, which has a `type`.
      const step = steps.next()
      const totals = step.done === true ? step.value : undefined

      const hasFailed = totals !== undefined && 'type' in totals
      if (hasFailed) {
        if (this.kind === 'read') refuse(this.call, totals)
        else leaveOpen(this.call, errors.appliedWithoutAnswer)
        return undefined
      }

      // A short result is encoded only at its end, so that just its actual size has to be reserved. A long one reserves
      // the largest size that a response may have, and is encoded as it is read.
      const isMany = unread.found > measuredPairsMax
      if (isMany || totals !== undefined) {
        const bytes = isMany ? Infinity : encodedBytes(kvs)
        if (!this.reserve(bytes)) return undefined
        yield* this.parts.addPairs(field, kvs.splice(0), this.pace)
      }

      if (totals !== undefined) return totals
      yield
    }
  }

  /** Produces the same bytes as `writeTxnResult`. Returns false if the response must be dropped, like `addFields`. */
  private *addTxn({ succeeded, responses }: TxnResult): Steps<boolean> {
    const { parts } = this
    parts.add((out) => out.flag(txnFields.succeeded, succeeded))

    for (const response of responses) {
      // Each response is nested twice: a `ResponseOp` wraps the result.
      const opStart = parts.begin()
      const resultStart = parts.begin()

      parts.add((out) => writeRevisionHeader(out, response.type === 'txn' ? 0 : response.revision))
      const isComplete = yield* this.addFields(response)
      if (!isComplete) return false

      parts.end(opFields[response.type], resultStart)
      parts.end(txnFields.responses, opStart)
    }
    return true
  }
}

/** Whether a result has so many bytes that it should be sent as a `LongResponse`. */
export function isLarge(result: ResponseOp): boolean {
  return bytesIn(result) >= sharedValueBytes
}

function bytesIn(result: ResponseOp): number {
  if (result.type !== 'txn') return encodedBytes(pairsIn(result))
  return result.responses.reduce((sum, response) => sum + bytesIn(response), 0)
}

function pairsIn(result: Exclude<ResponseOp, TxnResult>): readonly KeyValue[] {
  if (result.type === 'put') return result.prevKv === undefined ? [] : [result.prevKv]
  return result.type === 'range' ? result.kvs : result.prevKvs
}
