import { ftruncateSync } from 'node:fs'
import { readAt, writeAt } from './io.ts'

/** An open file. A simulated disk has its own kind. */
export interface ByteFile {
  /** Whatever lies beyond the end reads as zeros, so the caller needs a checksum. */
  read(into: Uint8Array, position: number): void
  write(bytes: Uint8Array, position: number): void
  truncate(length: number): void
}

/** All threads of a process share its descriptors, so each can call this with the same one. */
export function byteFileOf(descriptor: number): ByteFile {
  return {
    read: (into, position) => void readAt(descriptor, into, position),
    write: (bytes, position) => writeAt(descriptor, bytes, position),
    truncate: (length) => ftruncateSync(descriptor, length),
  }
}
