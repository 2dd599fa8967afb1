import { chunkBytes } from '../../../sqlite/medium.ts'
import { readAt } from '../file/io.ts'

/** Yields the first bytes of a file. Each chunk is valid until the next. */
export function* chunksOfFile(file: number, length: number): Generator<Uint8Array, undefined> {
  const buffer = new Uint8Array(chunkBytes)
  for (let position = 0; position < length; position += chunkBytes)
    yield readAt(file, buffer.subarray(0, length - position), position)
}
