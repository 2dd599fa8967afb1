/** A header that is the same in every request. */
interface Constant {
  readonly bytes: Buffer
  readonly size: number
  /** The sequence number of its insertion into the dynamic table, or 0 before the first one. */
  at: number
}

const tableBytesMax = 4096
/** The index of the newest entry of the dynamic table. Lower ones belong to the static table. */
const firstDynamic = 62
/** The bytes that HPACK adds to the size of each entry. */
const perEntry = 32
const timeoutName = Buffer.from('grpc-timeout')
const timeoutLength = 8

/**
 * Encodes headers like gRPC's Go client (HPACK, RFC 7541, without Huffman coding). Every field goes into the dynamic
 * table, including `grpc-timeout`, which changes with each request. No two blocks are equal, and the constant fields
 * are periodically evicted. To stay cheaper than the server, it writes into the caller's buffer and creates no strings.
 */
export class HeaderEncoder {
  private readonly constants: readonly Constant[]
  /** The sizes of the dynamic table's entries, oldest first. Those before the position `first` have been evicted. */
  private readonly sizes: number[] = []
  private first = 0
  /** How many entries have ever been inserted and evicted. An entry is in the table if its number exceeds `evicted`. */
  private inserted = 0
  private evicted = 0
  private used = 0
  /** The sequence number of the last `grpc-timeout` entry. */
  private lastTimeout = 0
  /** The offset of the next byte to write. */
  private at = 0

  constructor(headers: readonly (readonly [string, string])[]) {
    this.constants = headers.map(([name, value]) => ({
      bytes: Buffer.concat([Buffer.from([0x40]), text(name), text(value)]),
      size: name.length + value.length + perEntry,
      at: 0,
    }))
  }

  /** Writes the block of the next request at `at` and returns its end. The timeout has seven digits, in microseconds. */
  write(out: Buffer, at: number, timeoutUs: number): number {
    this.at = at
    out[this.at++] = 0x83 // :method POST, from RFC 7541's static table
    out[this.at++] = 0x86 // :scheme http

    for (const constant of this.constants) {
      if (constant.at > this.evicted) {
        this.writeInteger(out, 0x80, 7, firstDynamic + this.inserted - constant.at)
      } else {
        out.set(constant.bytes, this.at)
        this.at += constant.bytes.length
        constant.at = this.insert(constant.size)
      }
    }

    this.writeTimeout(out, timeoutUs)
    return this.at
  }

  /** The name refers to the last timeout, which is the newest entry unless a constant was inserted after it. */
  private writeTimeout(out: Buffer, us: number): void {
    if (this.lastTimeout > this.evicted) {
      this.writeInteger(out, 0x40, 6, firstDynamic + this.inserted - this.lastTimeout)
    } else {
      out[this.at++] = 0x40
      out[this.at++] = timeoutName.length
      out.set(timeoutName, this.at)
      this.at += timeoutName.length
    }

    out[this.at++] = timeoutLength
    let rest = us
    for (let digit = timeoutLength - 2; digit >= 0; digit--) {
      out[this.at + digit] = 0x30 + (rest % 10)
      rest = Math.floor(rest / 10)
    }
    out[this.at + timeoutLength - 1] = 0x75 // u
    this.at += timeoutLength

    this.lastTimeout = this.insert(timeoutName.length + timeoutLength + perEntry)
  }

  /** Adds an entry to the dynamic table, evicts the oldest ones that no longer fit, and returns the entry's number. */
  private insert(size: number): number {
    this.sizes.push(size)
    this.used += size
    while (this.used > tableBytesMax) {
      this.used -= this.sizes[this.first++] ?? 0
      this.evicted++
    }

    if (this.first > 1024) {
      this.sizes.splice(0, this.first)
      this.first = 0
    }
    return ++this.inserted
  }

  /** Writes an integer. Its first byte has `pattern` in the high bits, and `bits` bits of the value (RFC 7541, §5.1). */
  private writeInteger(out: Buffer, pattern: number, bits: number, value: number): void {
    const limit = 2 ** bits - 1
    if (value < limit) {
      out[this.at++] = pattern | value
      return
    }

    out[this.at++] = pattern | limit
    let rest = value - limit
    for (; rest > 127; rest >>>= 7) out[this.at++] = (rest & 127) | 128
    out[this.at++] = rest
  }
}

function text(string: string): Buffer {
  if (string.length > 126) throw new Error(`a header of ${string.length} bytes is too long for this encoder`)
  return Buffer.concat([Buffer.from([string.length]), Buffer.from(string)])
}
