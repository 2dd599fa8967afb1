import type { Unary } from 'synod/internal/grpc'
import type { LateReader, OperationResult, ResponseOp, UnreadPairs } from 'synod/internal/store'
import type { Needs } from '../parts.ts'
import { WriteCall } from '../writes.ts'
import { isLarge, LongResponse } from './long-response.ts'

/**
 * A proposed transaction or deletion that waits for its result. The base class, `WriteCall`, passes the result to
 * `respond`, and encodes it in one go. That would block the member if the result had many key-value pairs.
 *
 * So the store leaves long lists of pairs out of the result, and hands them to `readLater` while it applies the write.
 * Such a result, and any other large one, is sent as a `LongResponse`, which reads and encodes it in steps.
 */
export class BulkWriteCall extends WriteCall implements LateReader {
  private readonly etcd: Needs<'member' | 'responses'>
  private longResponse: LongResponse | undefined = undefined

  constructor(etcd: Needs<'member' | 'responses'>, call: Unary, onResult?: (result: OperationResult) => void) {
    super(etcd.responses, call, onResult)
    this.etcd = etcd
  }

  /** The store looks here for the object that takes the long lists of pairs, which is this call itself. */
  get reader(): LateReader {
    return this
  }

  readLater(result: ResponseOp, pairs: UnreadPairs): void {
    this.ensureLongResponse().readLater(result, pairs)
  }

  protected override respond(result: OperationResult): void {
    const mayHavePairs = result.type === 'txn' || result.type === 'deleteRange'
    const hasUnreadPairs = this.longResponse !== undefined
    if (mayHavePairs && (hasUnreadPairs || isLarge(result))) this.ensureLongResponse().send(result, 'write')
    else super.respond(result)
  }

  private ensureLongResponse(): LongResponse {
    this.longResponse ??= new LongResponse(this.etcd, this.call)
    return this.longResponse
  }
}
