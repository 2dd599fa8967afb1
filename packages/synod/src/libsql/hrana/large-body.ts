/** The compiler's library has no resizable buffers, because it declares them together with what Node.js 20 lacks. */
type Resizable = ArrayBuffer & { resize(length: number): void }

/**
 * Collects the bytes of a large request or response. V8 takes a resizable buffer straight from the operating system, and
 * returns it there. Any other comes from `malloc`, which keeps hundreds of MiB after a series of large bodies.
 */
export class LargeBody {
  private readonly buffer: Resizable

  /** Only the bytes that are added take memory. */
  constructor(lengthMax: number) {
    this.buffer = Reflect.construct(ArrayBuffer, [0, { maxByteLength: lengthMax }]) as Resizable
  }

  add(chunk: Uint8Array): void {
    const start = this.buffer.byteLength
    this.buffer.resize(start + chunk.length)
    new Uint8Array(this.buffer).set(chunk, start)
  }

  get bytes(): Uint8Array {
    return Buffer.from(this.buffer, 0, this.buffer.byteLength)
  }
}
