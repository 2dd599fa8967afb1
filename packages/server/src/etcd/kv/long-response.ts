import type { Unary } from 'synod/internal/grpc'
import { errors, Pace } from 'synod/internal/store'
import type { KeyValue, LateReader, RangeRequest, RangeResult, ResponseOp, Steps } from 'synod/internal/store'
import type { StoreError, TxnRequest, TxnResult, UnreadPairs } from 'synod/internal/store'
import { writeDeleteRangeResult, writeRangeResult, writeRevisionHeader } from 'synod/internal/wire'
import { failInDoubt, refuse } from '../failures.ts'
import type { Needs } from '../parts.ts'
import { answerInSteps } from './held-steps.ts'
import { ResponseParts, sharedValueBytes } from './response-parts.ts'
import { encodedBytes, measuredPairsMax } from './response-size.ts'

/** The components of the server that a response needs. */
type Etcd = Needs<'member' | 'responses'>

/** The protobuf field number of each kind of result in etcd's `ResponseOp`. */
const opFields = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const
/** The field number of the key-value pairs in each kind of result. */
const pairFields = { range: 2, put: 2, deleteRange: 3 } as const
/** The field numbers of `TxnResponse`. */
const txnFields = { succeeded: 2, responses: 3 } as const

/** The fields of a range's result that follow its pairs: the number of keys, and whether the limit cut some off. */
type RangeTotals = Pick<RangeResult, 'count' | 'more'>

/**
 * A KV response that may have many key-value pairs or large values. Building it in one go would block the member, so
 * it is read and encoded in steps, one per tick of the event loop. It still shows the store as it was when the request
 * ran. The first step runs at once, and completes most responses.
 *
 * The methods that do the work are generators. They `yield` to end a step, whenever `pace` has counted enough work.
 *
 * A transaction with a put and a range of a million keys, for example, is answered like this:
 *
 * 1. The store evaluates it. It leaves the million pairs out of the range's result, and instead passes `readLater` an
 *    `UnreadPairs`, an object that can fetch them.
 * 2. `sendSteps` encodes the header, and `addTxn` calls `addFields` for each of the two results.
 * 3. The put's result is complete, and is encoded as it is. For the range, `addUnread` fetches and encodes the pairs.
 * 4. `sendSteps` sends the encoded bytes.
 */
export class LongResponse implements LateReader {
  private readonly etcd: Etcd
  private readonly call: Unary
  private readonly reserve: (bytes: number) => boolean
  /** What `readLater` has received, by the result whose pairs are missing. */
  private readonly unread = new Map<ResponseOp, UnreadPairs>()
  private readonly pace = new Pace()
  /** The bytes that have been encoded so far. */
  private readonly body: ResponseParts
  /** After a write, a failure must tell the client that the request may have been applied. */
  private requestType: 'read' | 'write' = 'read'

  /**
   * Before unread pairs are encoded, `reserve` is called with the memory that they need, perhaps several times. If it
   * returns false, this response is dropped, and the caller must handle the request again when there is memory.
   */
  constructor(etcd: Etcd, call: Unary, reserve: (bytes: number) => boolean = () => true) {
    this.etcd = etcd
    this.call = call
    this.reserve = reserve
    this.body = new ResponseParts(etcd.responses.out)
  }

  readLater(result: ResponseOp, pairs: UnreadPairs): void {
    this.unread.set(result, pairs)
  }

  /** Evaluates a request that changes nothing, and responds. */
  read(request: RangeRequest | TxnRequest): void {
    answerInSteps(this.etcd, this.call, this.readSteps(request))
  }

  /** Responds with the result of an operation that has just run. */
  send(result: ResponseOp, requestType: 'read' | 'write'): void {
    this.requestType = requestType
    answerInSteps(this.etcd, this.call, this.sendSteps(result), requestType)
  }

  private *readSteps(request: RangeRequest | TxnRequest): Steps<void> {
    const { member, responses } = this.etcd
    const result = yield* member.store.readInSteps(request, responses.pairsMax, this, this.pace)
    if (result.type === 'error') refuse(this.call, result)
    else yield* this.sendSteps(result)
  }

  private *sendSteps(result: ResponseOp): Steps<void> {
    const { body, call } = this
    body.add(() => this.etcd.responses.writeHeader(result.revision))
    const isComplete = yield* this.addFields(result)
    if (isComplete) body.respond(call)
  }

  /**
   * Adds all fields of a result except its header. Returns true if they were added, and false if the response must be
   * dropped, because the call has failed or has to wait for memory.
   */
  private *addFields(result: ResponseOp): Steps<boolean> {
    if (result.type === 'txn') return yield* this.addTxn(result)

    // In a deletion's response, the count comes before the pairs. With an empty list, the codec writes only the count.
    if (result.type === 'deleteRange')
      this.body.add((out) => writeDeleteRangeResult(out, { deleted: result.deleted, prevKvs: [] }))

    const unread = this.unread.get(result)
    const field = pairFields[result.type]
    if (unread === undefined) {
      yield* this.body.addPairs(field, pairsIn(result), this.pace)
      if (result.type === 'range') this.addTotals(result)
      return true
    }

    // The totals of an unread range are known only after reading it.
    const totals = yield* this.addUnread(field, unread)
    if (totals === undefined) return false
    if (result.type === 'range') this.addTotals(totals)
    return true
  }

  private addTotals(totals: RangeTotals): void {
    this.body.add((out) => writeRangeResult(out, { ...totals, kvs: [] }))
  }

  /** Reads and adds the pairs that the store left out. Returns their totals, or undefined to drop the response. */
  private *addUnread(field: number, unread: UnreadPairs): Steps<RangeTotals | undefined> {
    // Each step of the generator `reader` appends pairs to `kvs`, and counts them in `unread.found`.
    const kvs: KeyValue[] = []
    const reader = unread.read(kvs, this.pace)
    const isLong = (): boolean => unread.found > measuredPairsMax

    // A long result is encoded while it is being read. Its size is unknown, so it reserves as much as a response may
    // have. A short result stays in `kvs` until the end, so that it has to reserve only its actual size.
    let step = reader.next()
    while (step.done !== true) {
      if (isLong()) {
        const hasMemory = yield* this.flushPairs(field, kvs, Infinity)
        if (!hasMemory) return undefined
      }
      yield
      step = reader.next()
    }

    // The reader returns the totals or an error. Only an error has a `type`.
    const outcome = step.value
    if ('type' in outcome) {
      this.fail(outcome)
      return undefined
    }

    const hasMemory = yield* this.flushPairs(field, kvs, isLong() ? Infinity : encodedBytes(kvs))
    return hasMemory ? outcome : undefined
  }

  /** Reserves memory, and moves all pairs out of `kvs` into the response. Returns false if there is no memory. */
  private *flushPairs(field: number, kvs: KeyValue[], bytesToReserve: number): Steps<boolean> {
    if (!this.reserve(bytesToReserve)) return false
    yield* this.body.addPairs(field, kvs.splice(0), this.pace)
    return true
  }

  /**
   * A read is reported as rejected. A write has been applied, so `failInDoubt` reports its outcome as unknown instead.
   */
  private fail(error: StoreError): void {
    if (this.requestType === 'read') refuse(this.call, error)
    else failInDoubt(this.call, errors.appliedWithoutAnswer)
  }

  /** `addFields` for a transaction. It produces the same bytes as `writeTxnResult`, the codec for short responses. */
  private *addTxn({ succeeded, responses }: TxnResult): Steps<boolean> {
    const { body } = this
    body.add((out) => out.flag(txnFields.succeeded, succeeded))

    for (const response of responses) {
      // On the wire, each result is a message inside another message, the `ResponseOp`.
      const opStart = body.begin()
      const resultStart = body.begin()

      // The header of a nested transaction has no revision.
      body.add((out) => writeRevisionHeader(out, response.type === 'txn' ? 0 : response.revision))
      const isComplete = yield* this.addFields(response)
      if (!isComplete) return false

      body.end(opFields[response.type], resultStart)
      body.end(txnFields.responses, opStart)
    }
    return true
  }
}

/**
 * Whether a result may have a large value. It is then worth a `LongResponse`, which sends a value of `sharedValueBytes`
 * or more straight from the store's memory, without a copy.
 */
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
