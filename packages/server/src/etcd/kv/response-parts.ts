import type { Unary } from 'synod/internal/grpc'
import { costs } from 'synod/internal/store'
import type { KeyValue, Pace, Steps } from 'synod/internal/store'
import { noBytes, TooLong, writeKeyValue, writeKeyValueFields } from 'synod/internal/wire'
import type { ProtoWriter } from 'synod/internal/wire'
import { encodedBytesOf } from './response-size.ts'

/** A value of this size is sent from the store's memory, without a copy. */
export const sharedValueBytes: number = 16 * 1024
/** A part ends with the pair that brings it to this size. */
const bytesPerPart = 256 * 1024

/** Where a nested message begins. */
interface Mark {
  readonly index: number
  readonly bytes: number
}

/** A protobuf message as a list of byte arrays, written from its first field to its last. Throws `TooLong`. */
export class ResponseParts {
  private readonly list: Uint8Array[] = []
  private bytes = 0
  /** Shared with other responses, so it holds nothing between steps. */
  private readonly out: ProtoWriter

  constructor(out: ProtoWriter) {
    this.out = out
  }

  add(write: (out: ProtoWriter) => void): void {
    const part = this.encoded(write)
    if (part.length > 0) this.list.push(part)
  }

  /** Sends the message. Its first part must be the header. */
  respond(call: Unary): void {
    const [header = noBytes, ...body] = this.list
    if (this.bytes < sharedValueBytes) call.respond(Buffer.concat(this.list))
    else call.respond(header, body)
  }

  /** Starts a nested message. Add its fields, then pass the result to `end`. */
  begin(): Mark {
    return { index: this.list.push(noBytes) - 1, bytes: this.bytes }
  }

  end(field: number, mark: Mark): void {
    const length = this.bytes - mark.bytes
    // The writer takes the message to have begun `length` bytes ago, and writes only its tag and length.
    this.list[mark.index] = this.encoded((out) => out.end(field, -length))
  }

  *addPairs(field: number, kvs: readonly KeyValue[], pace: Pace): Steps<void> {
    let copied: KeyValue[] = []
    let bytes = 0
    const flush = (): void => {
      this.add((out) => copied.toReversed().forEach((kv) => writeKeyValue(out, field, kv)))
      pace.spend(bytes * costs.byteCopied)
      copied = []
      bytes = 0
    }
    for (const kv of kvs) {
      if (kv.value.length >= sharedValueBytes) {
        flush()
        this.addShared(field, kv)
        pace.spend(4 * costs.pair + kv.key.length * costs.byteCopied)
      } else {
        copied.push(kv)
        bytes += encodedBytesOf(kv)
        if (bytes < bytesPerPart) continue
        flush()
      }
      if (pace.endsStep()) yield
    }
    flush()
  }

  private addShared(field: number, kv: KeyValue): void {
    const pair = this.begin()
    this.add((out) => {
      out.end(5, -kv.value.length)
      writeKeyValueFields(out, { ...kv, value: noBytes, lease: 0n })
    })
    this.list.push(this.counted(kv.value))
    this.add((out) => out.bigint(6, kv.lease))
    this.end(field, pair)
  }

  private encoded(write: (out: ProtoWriter) => void): Uint8Array {
    write(this.out.reset())
    return this.counted(this.out.finish()).slice()
  }

  private counted(part: Uint8Array): Uint8Array {
    this.bytes += part.length
    if (this.bytes > this.out.bytesMax) throw new TooLong(this.bytes, this.out.bytesMax)
    return part
  }
}
