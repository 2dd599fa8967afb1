import type { Unary } from 'synod/internal/grpc'
import { costs } from 'synod/internal/store'
import type { KeyValue, Pace, Steps } from 'synod/internal/store'
import { noBytes, TooLong, writeKeyValue, writeKeyValueFields } from 'synod/internal/wire'
import type { ProtoWriter } from 'synod/internal/wire'
import { encodedBytesOf } from './response-size.ts'

/** A value of at least this size is sent straight from the store's memory, without a copy. */
export const sharedValueBytes: number = 16 * 1024
/** Smaller pairs are copied together into one part, until it has reached this size. */
const bytesPerPart = 256 * 1024
/** A pair with a large value takes four parts: its tag and length, the leading fields, the value, and the lease. */
const partsPerLargePair = 4

/** The protobuf field numbers in a `KeyValue`. */
const valueField = 5
const leaseField = 6

/** Where a nested message begins. */
interface Mark {
  /** The index of the part that will hold the nested message's tag and length. */
  readonly index: number
  /** The size of the whole response before the nested message. */
  readonly bytes: number
}

/**
 * A protobuf response that is kept as a list of byte arrays, its parts. A long response is built this way, because
 * parts can be added over several ticks, and a large value can be a part of its own without being copied. The methods
 * throw `TooLong` when the response exceeds the size limit.
 *
 * Parts are added from first to last. Each part is encoded with a `ProtoWriter`, which fills its buffer backwards. So
 * within one `write` callback, the last field must be written first.
 */
export class ResponseParts {
  private readonly list: Uint8Array[] = []
  /** The size of all parts together. */
  private bytes = 0
  /** Other responses use the same writer, so each part is copied out of it at once. */
  private readonly out: ProtoWriter

  constructor(out: ProtoWriter) {
    this.out = out
  }

  /** Appends the fields that `write` encodes, as one part. */
  add(write: (out: ProtoWriter) => void): void {
    const part = this.encode(write)
    if (part.length > 0) this.list.push(part)
  }

  /** Sends the response. Its first part must be the header. */
  respond(call: Unary): void {
    const [header = noBytes, ...body] = this.list
    // A small response is cheap to join. A large one is sent part by part, to avoid the copy.
    if (this.bytes < sharedValueBytes) call.respond(Buffer.concat(this.list))
    else call.respond(header, body)
  }

  /** Starts a nested message. Add its fields, then pass the result to `end`. */
  begin(): Mark {
    // The tag and length come first, but the length is not known yet. An empty part holds their place until `end`.
    this.list.push(noBytes)
    return { index: this.list.length - 1, bytes: this.bytes }
  }

  /** Ends the nested message that began at `mark`, and gives it this field number. */
  end(field: number, mark: Mark): void {
    const length = this.bytes - mark.bytes
    this.list[mark.index] = this.encode((out) => writeTagAndLength(out, field, length))
  }

  /**
   * Adds pairs as a repeated field. The work is counted in `pace`, and the generator yields whenever that is enough for
   * one tick.
   */
  *addPairs(field: number, kvs: readonly KeyValue[], pace: Pace): Steps<void> {
    // Consecutive small pairs are collected, and then copied into one part.
    let batch: KeyValue[] = []
    let batchBytes = 0
    const flushBatch = (): void => {
      this.add((out) => {
        for (const kv of batch.toReversed()) writeKeyValue(out, field, kv)
      })
      pace.spend(batchBytes * costs.byteCopied)
      batch = []
      batchBytes = 0
    }

    for (const kv of kvs) {
      if (kv.value.length >= sharedValueBytes) {
        flushBatch()
        this.addLargePair(field, kv)
        pace.spend(partsPerLargePair * costs.pair + kv.key.length * costs.byteCopied)
      } else {
        batch.push(kv)
        batchBytes += encodedBytesOf(kv)
        if (batchBytes < bytesPerPart) continue
        flushBatch()
      }

      if (pace.endsStep()) yield
    }

    flushBatch()
  }

  /** Adds a pair whose value becomes a part of its own, so that it is not copied. */
  private addLargePair(field: number, kv: KeyValue): void {
    const pairStart = this.begin()

    // The fields before the value, followed by the value's tag and length. Protobuf omits an empty or zero field, so
    // blanking the value and the lease leaves them out here. They follow in the next two parts.
    this.add((out) => {
      writeTagAndLength(out, valueField, kv.value.length)
      writeKeyValueFields(out, { ...kv, value: noBytes, lease: 0n })
    })
    this.list.push(this.countBytes(kv.value))
    this.add((out) => out.bigint(leaseField, kv.lease))

    this.end(field, pairStart)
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

/**
 * Writes only the tag and length of a field whose content is in other parts. `out` must be empty.
 *
 * `out.end(field, start)` writes a tag and a length, which it computes as the bytes written so far minus `start`. An
 * empty writer has written 0 bytes, so a `start` of `-length` gives the wanted length.
 */
function writeTagAndLength(out: ProtoWriter, field: number, length: number): void {
  out.end(field, -length)
}
