import { UsageError } from '../../base/exit.ts'
import { freeHeapBytes, largerHeapAdvice } from '../../terminal/heap.ts'

// Running out of heap would crash `synod check`. So it estimates from a file's bytes what the parsed histories will
// take, and limits the search for a linearization to the rest.

/** With less free memory than this, the search is not even started. */
const searchBytesMin = 1_000_000

/** Returns how many bytes of heap will be free once the file is parsed. Throws `UsageError` if that is too few. */
export function heapLeftForSearch(bytes: Uint8Array, file: string): number {
  const freeBytes = freeHeapBytes() - heapNeeded(bytes)
  if (freeBytes < searchBytesMin)
    throw new UsageError(
      `${file}: undecided: the history does not fit in memory: ${largerHeapAdvice(searchBytesMin - freeBytes)}`,
    )
  return freeBytes
}

/**
 * How many bytes of heap one byte of input is estimated to cost after parsing, indexed by that byte's value. Most cost
 * little. But a line break stands for a whole event, a bracket for an object or an array, and a comma for a field.
 */
const heapPerByte = Uint16Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte)
  if ('\n\r'.includes(character)) return 300
  if ('{['.includes(character)) return 80
  return character === ',' ? 24 : 4
})

/** An estimate, on the high side, of the heap that a history takes apart from the search. */
function heapNeeded(bytes: Uint8Array): number {
  let sum = 0
  for (let at = 0; at < bytes.length; at++) sum += heapPerByte[bytes[at] ?? 0] ?? 0
  return sum
}
