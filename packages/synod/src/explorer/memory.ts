import { isInstance } from '../core/index.ts'

/** Thrown when no more states fit in memory. The search then reports what it has found. */
export class OutOfMemory extends Error {
  override readonly name = 'OutOfMemory'
}

/** Allocates a zeroed array. Throws `OutOfMemory` if the allocation fails. */
export function zeros(count: number): Int32Array<ArrayBuffer> {
  try {
    return new Int32Array(count)
  } catch (error) {
    if (!isInstance(error, RangeError)) throw error
    throw new OutOfMemory(`could not allocate ${count} integers`, { cause: error })
  }
}

/** Runs `act`. Returns true if it finished, or false if it threw `OutOfMemory`. */
export function withinMemory(act: () => void): boolean {
  try {
    act()
    return true
  } catch (error) {
    if (!(error instanceof OutOfMemory)) throw error
    return false
  }
}
