import { accessSync, closeSync, constants, openSync, statSync } from 'node:fs'
import { Output } from './output.ts'
import { appendFlags, PathSink, statIfExists } from './sinks.ts'
import type { Sink, Texts } from './sinks.ts'
import { standardDescriptorOf, standardOutput, type StandardDescriptor } from './standard-streams.ts'

// Finds out what the path of a log leads to: standard output, standard error, a FIFO, a device or a file. Each kind has
// its own `Sink`, which writes to it without ever blocking the member. An `Output` is a queue in front of a sink.

const standardPaths: ReadonlyMap<string, StandardDescriptor> = new Map([
  ['/dev/stdout', 1],
  ['/dev/stderr', 2],
])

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
