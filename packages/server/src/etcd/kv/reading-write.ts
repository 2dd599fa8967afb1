import type { Unary } from 'synod/internal/grpc'
import type { LateReader, OperationResult, ResponseOp, UnreadPairs } from 'synod/internal/store'
import type { Needs } from '../parts.ts'
import { WriteCall } from '../writes.ts'
import { isLarge, LongResponse } from './long-response.ts'

/** A transaction or deletion that may return many pairs. They are read after it has been applied, in steps. */
export class ReadingWrite extends WriteCall implements LateReader {
  private readonly etcd: Needs<'member' | 'responses'>
  private long: LongResponse | undefined = undefined

  constructor(etcd: Needs<'member' | 'responses'>, call: Unary, onResult?: (result: OperationResult) => void) {
    super(etcd.responses, call, onResult)
    this.etcd = etcd
  }

  get reader(): LateReader {
    return this
  }

  readLater(result: ResponseOp, pairs: UnreadPairs): void {
    this.response.readLater(result, pairs)
  }

  protected override respond(result: OperationResult): void {
    const hasPairs = result.type === 'txn' || result.type === 'deleteRange'
    if (hasPairs && (this.long !== undefined || isLarge(result))) this.response.send(result, 'write')
    else super.respond(result)
  }

  private get response(): LongResponse {
    return (this.long ??= new LongResponse(this.etcd, this.call))
  }
}
