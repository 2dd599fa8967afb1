import { fstatSync, type Stats } from 'node:fs'
import { Output } from './output.ts'
import { standardFileSink, standardStreamSink } from './sinks.ts'

// Gives the whole process one `Output`, which is a queue of writes that never blocks, for each of standard output and
// standard error.

/** The file descriptor of standard output (1) or standard error (2). */
export type StandardDescriptor = 1 | 2

let knownStats: Readonly<Record<StandardDescriptor, Stats>> | undefined
const standardOutputs: Partial<Record<StandardDescriptor, Output>> = {}

/**
 * Examines both descriptors once, and caches the result, because `fstat` blocks if a descriptor's file system hangs.
 */
function standardStats(descriptor: StandardDescriptor): Stats {
  knownStats ??= { 1: fstatSync(1), 2: fstatSync(2) }
  return knownStats[descriptor]
}

/**
 * Whether `stats` describes the same pipe, socket or terminal as the descriptor. A regular file never counts. Neither
 * does anything with the inode number 0, which identifies nothing.
 */
function isSameStream(stats: Stats, descriptor: StandardDescriptor): boolean {
  if (stats.isFile() || stats.ino === 0) return false

  const standard = standardStats(descriptor)
  return stats.dev === standard.dev && stats.ino === standard.ino
}

/** Returns 1 or 2 if `found` describes standard output or standard error. A path can lead there through a link. */
export function standardDescriptorOf(found: Stats | undefined): StandardDescriptor | undefined {
  return found && ([1, 2] as const).find((descriptor) => isSameStream(found, descriptor))
}

/**
 * Returns the process's one `Output` for standard output (1) or standard error (2). All writers to one destination
 * share its queue, so that none writes into the middle of another's line. If both descriptors lead to the same stream,
 * they share the `Output` of standard error.
 */
export function standardOutput(descriptor: StandardDescriptor): Output {
  const target = isSameStream(standardStats(descriptor), 2) ? 2 : descriptor
  const createSink = standardStats(target).isFile() ? standardFileSink : standardStreamSink
  standardOutputs[target] ??= new Output(createSink(target))
  return standardOutputs[target]
}

/**
 * If standard error is a regular file, Node.js writes to `process.stderr` synchronously, so a file system that hangs
 * would freeze the process. This redirects those writes, such as Node.js's warnings and the command's final error, into
 * the queue that the log uses. They then also stay in order with the log's lines.
 */
export function queueStandardError(): void {
  if (!standardStats(2).isFile()) return

  const output = standardOutput(2)
  // oxlint-disable-next-line no-underscore-dangle -- the documented method that implements a stream's writes
  process.stderr._write = (chunk: string | Uint8Array, _encoding, done) => output.write(Buffer.from(chunk), done)
}
