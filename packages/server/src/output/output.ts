import { fstatSync, statSync, type Stats } from 'node:fs'
import { messageOf } from '../config/exit.ts'
import { PathSink, standardSink, type Sink } from './sinks.ts'

const longestRetryMs = 200

/**
 * Writes texts in order, without waiting for the reader. A text is written at once if possible, so that the last lines
 * before a crash are not lost. Otherwise it is queued and retried. Callers limit how much they queue.
 */
export class Output {
  /** Why the last write failed. A reader that is only behind does not count. */
  error: string | undefined
  readonly sink: Sink
  private readonly queue: { bytes: Uint8Array; readonly written: () => void }[] = []
  private timer: NodeJS.Timeout | undefined
  private retryMs = 1

  constructor(sink: Sink) {
    this.sink = sink
  }

  write(bytes: Uint8Array, written: () => void): void {
    if (this.queue.push({ bytes, written }) === 1) this.drain()
  }

  /** Discards the queue. Standard output and standard error stay open, because they are shared. */
  close(): void {
    if (this.sink.close === undefined) return
    clearTimeout(this.timer)
    this.sink.close()
  }

  private drain(): void {
    for (let first = this.queue[0]; first !== undefined; first = this.queue[0]) {
      first.bytes = first.bytes.subarray(this.attempt(first.bytes))
      if (first.bytes.length > 0) return this.retryLater()
      this.queue.shift()
      first.written()
    }
  }

  private retryLater(): void {
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.drain(), this.retryMs).unref()
    this.retryMs = Math.min(2 * this.retryMs, longestRetryMs)
  }

  private attempt(bytes: Uint8Array): number {
    try {
      const written = bytes.length === 0 ? 0 : this.sink.write(bytes)
      this.error = undefined
      this.retryMs = 1
      return written
    } catch (error) {
      this.error = (error as NodeJS.ErrnoException).code === 'EAGAIN' ? undefined : messageOf(error)
      return 0
    }
  }
}

const standardOutputs: Partial<Record<1 | 2, Output>> = {}

/** All writers to one destination share a queue, so that none writes into the middle of another's line. */
export function standardOutput(descriptor: 1 | 2): Output {
  const shared = isSameStream(fstatSync(descriptor), 2) ? 2 : descriptor
  return (standardOutputs[shared] ??= new Output(standardSink(shared)))
}

/** Returns 1 or 2 if the path leads to standard output or standard error, possibly through a link. */
export function standardDescriptorOf(path: string): 1 | 2 | undefined {
  if (path === '/dev/stdout') return 1
  if (path === '/dev/stderr') return 2
  const found = statSync(path, { throwIfNoEntry: false })
  return found && ([1, 2] as const).find((descriptor) => isSameStream(found, descriptor))
}

/** Returns undefined if the path is a regular file or does not exist. Throws if it cannot be written. */
export function openStream(path: string): Output | undefined {
  const descriptor = standardDescriptorOf(path)
  if (descriptor !== undefined) return standardOutput(descriptor)
  return statSync(path, { throwIfNoEntry: false })?.isFile() === false ? new Output(new PathSink(path)) : undefined
}

function isSameStream(one: Stats, descriptor: number): boolean {
  const other = fstatSync(descriptor)
  return !one.isFile() && one.ino !== 0 && one.dev === other.dev && one.ino === other.ino
}
