import { present } from '../../core/index.ts'

/** The limits on the size of a _shared_ slab, which is an array that holds many values. */
const slabBytesMin = 1024
const slabBytesMax = 256 * 1024
/**
 * The largest value that goes into a shared slab. A larger one gets a slab of its own. It would often not fit into the
 * rest of the current slab, and that rest would then be wasted.
 */
const sharedValueMax = 32 * 1024

/** The smallest slab that gets its own memory mapping. A smaller one would waste too much of its last memory page. */
const mappedSlabMin = 64 * 1024

const noBytes = new Uint8Array(0)

/**
 * `ArrayBuffer`, typed with the `maxByteLength` option, which the compiler's ES2023 library lacks. Node.js 20 has the
 * option, and a runtime without it ignores it.
 */
const ResizableBuffer = ArrayBuffer as new (length: number, options: { maxByteLength: number }) => ArrayBuffer

/**
 * Stores the values of one page of the revision log, which is one stretch of the store's history. They are packed into
 * large arrays (slabs), because half a million small arrays would slow down every garbage collection.
 *
 * A value is addressed by its _offset_, which is `slab number * slabBytesMax + position in the slab`. A value with a
 * slab of its own may be longer than `slabBytesMax`. That does no harm, because its position is always 0.
 */
export class ValueSlabs {
  /** An entry is undefined once its slab has been freed. */
  private slabs: (Uint8Array | undefined)[] = []
  /** The index of the shared slab that is being filled, or -1 if there is none yet. */
  private currentSlab = -1
  /** How many bytes of that slab are in use. */
  private currentFill = 0
  /** The total size of the values. */
  used = 0
  /** The total size of the slabs. */
  allocated = 0
  private readonly mayMap: boolean
  private readonly expected: number

  /**
   * `mayMap` allows large slabs to get their own memory mappings (see `allocate`). `expected` is the caller's estimate
   * of the total size of the values, or 0 if it has none.
   */
  constructor(mayMap: boolean, expected = 0) {
    this.mayMap = mayMap
    this.expected = expected
  }

  /** Copies a value and returns its offset. */
  add(value: Uint8Array): number {
    const { length } = value
    if (length === 0) return 0

    this.used += length
    if (length > sharedValueMax) {
      this.allocated += length
      this.slabs.push(this.allocate(length, value))
      return (this.slabs.length - 1) * slabBytesMax
    }

    const slab = this.slabs[this.currentSlab]
    if (slab === undefined || this.currentFill + length > slab.length) return this.addToNewSlab(value)

    slab.set(value, this.currentFill)
    const offset = this.currentSlab * slabBytesMax + this.currentFill
    this.currentFill += length
    return offset
  }

  private addToNewSlab(value: Uint8Array): number {
    const wanted = Math.ceil(this.wantedSlabSize(value.length))
    const size = Math.max(value.length, slabBytesMin, Math.min(slabBytesMax, wanted))

    this.slabs.push(this.allocate(size, value))
    this.currentSlab = this.slabs.length - 1
    this.currentFill = value.length
    this.allocated += size
    return this.currentSlab * slabBytesMax
  }

  /**
   * How large the next shared slab should be. Its first value has `valueLength` bytes, which `used` already includes.
   */
  private wantedSlabSize(valueLength: number): number {
    const stillExpected = this.expected - this.used + valueLength
    if (stillExpected > 0) return stillExpected

    // Without an estimate, the new slab is as large as all values so far, which doubles the space. If there was an
    // estimate and it is used up, the new slab is limited to an eighth of it.
    const growthMax = this.expected === 0 ? Infinity : this.expected / 8
    return Math.min(this.used, growthMax)
  }

  /**
   * Returns a new slab that begins with `value`.
   *
   * An ordinary buffer comes from `malloc`, which keeps the memory after the buffer is collected. V8 gives a resizable
   * buffer its own memory mapping instead, which returns to the system. So a large slab is made resizable, although it
   * is never resized.
   */
  private allocate(size: number, value: Uint8Array): Uint8Array {
    const isMapped = this.mayMap && size >= mappedSlabMin
    if (!isMapped && size === value.length) return value.slice()

    const slab = isMapped
      ? new Uint8Array(new ResizableBuffer(size, { maxByteLength: size }), 0, size)
      : new Uint8Array(size)
    slab.set(value)
    return slab
  }

  /** Returns a view, whose bytes are never overwritten. */
  read(offset: number, length: number): Uint8Array {
    if (length === 0) return noBytes

    const slab = present(this.slabs[Math.floor(offset / slabBytesMax)], 'a value lies in a slab')
    const from = offset % slabBytesMax
    return slab.subarray(from, from + length)
  }

  /** Removes a value. A large value's own slab is freed at once, but space in a shared slab only by `rewrite`. */
  remove(offset: number, length: number): void {
    this.used -= length
    if (length <= sharedValueMax) return

    this.slabs[Math.floor(offset / slabBytesMax)] = undefined
    this.allocated -= length
  }

  /**
   * Repacks the values into memory that is just large enough. Only the caller knows which values are still needed, so
   * it passes a function that calls `move` for each of them. `move` returns the value's new offset. Old views stay
   * valid.
   */
  rewrite(moveAll: (move: (offset: number, length: number) => number) => void): void {
    const repacked = new ValueSlabs(this.mayMap, this.used)
    moveAll((offset, length) => repacked.add(this.read(offset, length)))

    this.slabs = repacked.slabs
    this.currentSlab = repacked.currentSlab
    this.currentFill = repacked.currentFill
    this.allocated = repacked.allocated
  }
}
