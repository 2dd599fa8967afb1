import { accessSync, closeSync, constants, fstatSync, openSync, statSync, type Stats } from 'node:fs'
import { Output } from './output.ts'
import { appendFlags, PathSink, standardFileSink, standardStreamSink, statIfExists } from './sinks.ts'
import type { Sink, Texts } from './sinks.ts'

// Finds out what the path of a log leads to: standard output, standard error, a FIFO, a device or a file. Each kind has
// its own `Sink`, which writes to it without ever blocking the member. An `Output` is a queue in front of a sink.

/** The file descriptor of standard output (1) or standard error (2). */
type StandardDescriptor = 1 | 2

const standardPaths: ReadonlyMap<string, StandardDescriptor> = new Map([
  ['/dev/stdout', 1],
  ['/dev/stderr', 2],
])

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
function standardDescriptorOf(found: Stats | undefined): StandardDescriptor | undefined {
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

/**
 * Returns an `Output` for a path that leads to a standard stream, a FIFO or a device. Returns undefined if the path is
 * a regular file or does not exist, and leaves it to the caller to write there.
 */
export async function openStream(path: string): Promise<Output | undefined> {
  const named = standardPaths.get(path)
  if (named !== undefined) return standardOutput(named)

  const found = await statIfExists(path)
  if (found === undefined || found.isFile()) return undefined

  const descriptor = standardDescriptorOf(found)
  return descriptor === undefined ? new Output(new PathSink(path, found.isFIFO())) : standardOutput(descriptor)
}

/**
 * A sink for a path of any kind. It finds out the kind only at the first write, because until then the path may be
 * missing, or be on a file system that hangs.
 */
export class LazySink implements Sink {
  private readonly path: string
  private sink: Sink | undefined

  constructor(path: string) {
    this.path = path
  }

  async write(texts: Texts): Promise<number> {
    this.sink ??= await this.sinkForPath()
    return this.sink.write(texts)
  }

  async reopen(): Promise<void> {
    await this.sink?.reopen?.()
  }

  private async sinkForPath(): Promise<Sink> {
    const found = await statIfExists(this.path)
    const descriptor = standardDescriptorOf(found)
    if (descriptor === undefined) return new PathSink(this.path, found?.isFIFO() === true)

    // The path leads to a standard stream, so write through that stream's shared queue. A sink gets a list of texts,
    // and returns how many bytes it has written. This one writes only the first text, and is called again for the rest.
    const output = standardOutput(descriptor)
    return { write: async ([bytes]) => new Promise((resolve) => output.write(bytes, () => resolve(bytes.length))) }
  }
}

/** Throws if the path cannot be written, and creates the file if it is missing. It blocks if the path hangs. */
export function checkAppendable(path: string): void {
  if (standardPaths.has(path)) return

  const found = statSync(path, { throwIfNoEntry: false })
  if (standardDescriptorOf(found) !== undefined) return

  // Opening and closing a FIFO would end its reader's input.
  if (found?.isFIFO() === true) accessSync(path, constants.W_OK)
  else closeSync(openSync(path, appendFlags | constants.O_CREAT, 0o600))
}
