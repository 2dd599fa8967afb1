import { present } from '../../core/index.ts'

const slabBytesMin = 1024
const slabBytesMax = 256 * 1024
/** A larger value gets its own slab, so that it does not cause a half-empty slab to be abandoned. */
const sharedMax = 32 * 1024

/** The smallest slab that gets its own memory mapping. A smaller one would waste too much of its last memory page. */
const mappedMin = 64 * 1024

const noBytes = new Uint8Array(0)

/**
 * `ArrayBuffer`, typed with the `maxByteLength` option, which the compiler's ES2023 library lacks. Node.js 20 has the
 * option, and a runtime without it ignores it.
 */
const ResizableBuffer = ArrayBuffer as new (length: number, options: { maxByteLength: number }) => ArrayBuffer

/**
 * The values of one page of the revision log, packed into large arrays (slabs), because half a million small arrays
 * would slow down every garbage collection. A value's offset is `slab number * slabBytesMax + position in the slab`.
 */
export class ValueSlabs {
  /** An entry is undefined once its slab has been freed. */
  private slabs: (Uint8Array | undefined)[] = []
  /**
   * The index of the shared slab that is being filled (-1 if there is none yet), and how many of its bytes are in use.
   */
  private filling = -1
  private taken = 0
  /** The total size of the values, and of the slabs. */
  used = 0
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
    if (length > sharedMax) {
      this.allocated += length
      this.slabs.push(this.allocate(length, value))
      return (this.slabs.length - 1) * slabBytesMax
    }

    const slab = this.slabs[this.filling]
    if (slab === undefined || this.taken + length > slab.length) return this.addToNewSlab(value)

    slab.set(value, this.taken)
    const offset = this.filling * slabBytesMax + this.taken
    this.taken += length
    return offset
  }

  private addToNewSlab(value: Uint8Array): number {
    // Make space for the values that are still expected. Beyond the estimate, grow by what is already in use, but by
    // at most an eighth of the estimate.
    const stillExpected = this.expected - this.used + value.length
    const growthMax = this.expected === 0 ? Infinity : this.expected / 8
    const wanted = stillExpected > 0 ? stillExpected : Math.min(this.used, growthMax)
    const size = Math.max(value.length, slabBytesMin, Math.min(slabBytesMax, Math.ceil(wanted)))

    this.slabs.push(this.allocate(size, value))
    this.filling = this.slabs.length - 1
    this.taken = value.length
    this.allocated += size
    return this.filling * slabBytesMax
  }

  /**
   * Returns a slab that begins with `value`. It is never resized, but V8 gives a resizable buffer its own memory mapping,
   * which returns to the system when the buffer is collected. Other buffers come from `malloc`, which keeps the memory.
   */
  private allocate(size: number, value: Uint8Array): Uint8Array {
    const isMapped = this.mayMap && size >= mappedMin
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
    if (length <= sharedMax) return

    this.slabs[Math.floor(offset / slabBytesMax)] = undefined
    this.allocated -= length
  }

  /**
   * Repacks the values into memory that is just large enough. `each` must call `move` for every value that is still
   * needed, and gets the value's new offset from it. Old views stay valid.
   */
  rewrite(each: (move: (offset: number, length: number) => number) => void): void {
    const next = new ValueSlabs(this.mayMap, this.used)
    each((offset, length) => next.add(this.read(offset, length)))

    this.slabs = next.slabs
    this.filling = next.filling
    this.taken = next.taken
    this.allocated = next.allocated
  }
}
