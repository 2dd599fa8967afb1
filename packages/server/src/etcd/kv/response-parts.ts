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

/** The protobuf field numbers in a `KeyValue`. */
const valueField = 5
const leaseField = 6

/** Where a nested message begins. */
interface Mark {
  /** The position in the list of the part that will hold its tag and length. */
  readonly index: number
  /** The size of the whole message so far. */
  readonly bytes: number
}

/**
 * A protobuf message as a list of byte arrays, written from its first field to its last. Long responses are built this
 * way, over several ticks, and can include the store's values without copying them. Throws `TooLong`.
 *
 * Within one part, `ProtoWriter` writes backwards: a `write` callback must write its last field first.
 */
export class ResponseParts {
  private readonly list: Uint8Array[] = []
  private bytes = 0
  /** Shared with other responses, so it holds nothing between steps. */
  private readonly out: ProtoWriter

  constructor(out: ProtoWriter) {
    this.out = out
  }

  /** Appends the fields that `write` encodes, as one part. */
  add(write: (out: ProtoWriter) => void): void {
    const part = this.encode(write)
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
    // An empty part holds the place of the tag and length.
    this.list.push(noBytes)
    return { index: this.list.length - 1, bytes: this.bytes }
  }

  /** Ends the nested message that began at `mark`, and gives it this field number. */
  end(field: number, mark: Mark): void {
    const length = this.bytes - mark.bytes
    // The writer takes the message to have begun `length` bytes ago, and writes only its tag and length.
    this.list[mark.index] = this.encode((out) => out.end(field, -length))
  }

  /**
   * Yields whenever `pace`, which counts the work done in this tick, says that it is enough.
   *
   * Adds pairs as a repeated field. Small ones are copied into a common part, and a large value becomes its own part.
   */
  *addPairs(field: number, kvs: readonly KeyValue[], pace: Pace): Steps<void> {
    let copied: KeyValue[] = []
    let bytes = 0
    const flush = (): void => {
      this.add((out) => {
        for (const kv of copied.toReversed()) writeKeyValue(out, field, kv)
      })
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

  /**
   * Adds a pair in three parts: the fields before the value with the value's tag and length, the value, and the lease.
   */
  private addShared(field: number, kv: KeyValue): void {
    const pair = this.begin()
    this.add((out) => {
      out.end(valueField, -kv.value.length)
      writeKeyValueFields(out, { ...kv, value: noBytes, lease: 0n })
    })
    this.list.push(this.countBytes(kv.value))
    this.add((out) => out.bigint(leaseField, kv.lease))
    this.end(field, pair)
  }

  private encode(write: (out: ProtoWriter) => void): Uint8Array {
    write(this.out.reset())
    return this.countBytes(this.out.finish()).slice()
  }

  /** Adds the part's length to the message's size, checks the limit, and returns the part. */
  private countBytes(part: Uint8Array): Uint8Array {
    this.bytes += part.length
    if (this.bytes > this.out.bytesMax) throw new TooLong(this.bytes, this.out.bytesMax)
    return part
  }
}
