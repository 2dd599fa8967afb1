/**
 * How much memory statements may take. Each thread has its own amount, and borrows any more from an amount that all
 * share. WebAssembly never gives memory back, so a thread repays it by ending.
 *
 * @module
 */

/** It suffices for a connection's cache together with a sort of any size, as for an index. */
export const ownBytes: number = 96 * 2 ** 20

/** `memoryBytes` is the memory of the process. */
export function sharedBytesOf(memoryBytes: number = Infinity): number {
  return memoryBytes / 6
}
