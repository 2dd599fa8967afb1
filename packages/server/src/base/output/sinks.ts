import { close, constants, open, writeSync, writev, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { promisify } from 'node:util'
import { OneAtATime } from 'synod/internal/runtime'

/** Pieces of output, usually log lines, to be written in order. There is at least one. */
export type Texts = readonly [Uint8Array, ...Uint8Array[]]

/** A destination for bytes that never makes the main thread wait, neither for a reader nor for a file system. */
export interface Sink {
  /**
   * Writes as many bytes from the start of the texts as it can, and returns how many. Fails with EAGAIN if the reader
   * is behind.
   */
  write(texts: Texts): number | Promise<number>
  /** Opens the path again, which may now name another file. */
  reopen?(): Promise<void>
  close?(): Promise<void>
}

/** The parts of `process.stdout` and `process.stderr` that are used here. */
interface StandardStream {
  readonly isTTY: boolean
  /** An internal field of Node.js. It is missing if the stream is a file. */
  readonly _handle?: { setBlocking?(isBlocking: boolean): void }
}

/**
 * A sink for standard output (1) or standard error (2), if that is a pipe, socket or terminal.
 *
 * Writes must not block. Opening the stream again in non-blocking mode would not work for a socket, so this changes the
 * mode of the descriptor itself, which Node.js allows only through `_handle`. It does so before each write, because
 * other processes that share the descriptor may change the mode back at any time.
 */
export function standardStreamSink(descriptor: 1 | 2): Sink {
  const { isTTY, _handle: handle }: StandardStream = descriptor === 1 ? process.stdout : process.stderr
  const setBlocking = (isBlocking: boolean): void => {
    if (process.platform !== 'win32') handle?.setBlocking?.(isBlocking)
  }
  return {
    // A sink need not write everything, so this one writes only the first text.
    write: ([bytes]) => {
      setBlocking(false)
      const written = writeSync(descriptor, bytes)
      // Other programs expect a terminal to block, so restore that mode, unless the terminal is stalled and a retry
      // follows.
      if (isTTY && written === bytes.length) setBlocking(true)
      return written
    },
  }
}

/** A sink for a standard stream that is redirected to a regular file, which has no non-blocking mode. */
export function standardFileSink(descriptor: 1 | 2): Sink {
  return { write: async (texts) => writeInPool(descriptor, texts) }
}

/** Writes in Node.js's thread pool, so that the main thread does not wait. Returns the number of bytes written. */
async function writeInPool(descriptor: number, texts: readonly Uint8Array[]): Promise<number> {
  return new Promise((resolve, reject) => {
    writev(descriptor, texts, (error, written) => (error === null ? resolve(written) : reject(error)))
  })
}

/** Returns undefined if nothing exists at the path. */
export async function statIfExists(path: string): Promise<Stats | undefined> {
  try {
    return await stat(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK, O_NOCTTY } = constants

/** Opening a FIFO with these flags does not wait for a reader. */
export const appendFlags: number = O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY

/**
 * A sink for a file, FIFO or device, which is opened at the first write. A FIFO's reader may start later, and may
 * restart.
 */
export class PathSink implements Sink {
  private readonly path: string
  private readonly isFifo: boolean
  /** Runs one operation at a time, so that a path that hangs occupies only one thread of Node.js's pool. */
  private readonly operations = new OneAtATime()
  private descriptor: number | undefined

  constructor(path: string, isFifo: boolean) {
    this.path = path
    this.isFifo = isFifo
  }

  async write(texts: Texts): Promise<number> {
    // Other processes may write to the same FIFO. The system keeps a write in one piece only if it is short, so write
    // one text at a time. Otherwise their output could end up in the middle of a line.
    const batch = this.isFifo ? [texts[0]] : texts

    return this.operations.run(async () => {
      try {
        return await writeInPool(this.descriptor ?? (await this.open()), batch)
      } catch (error) {
        // Two errors need a new descriptor. After EPIPE, the next reader may have created a new FIFO. After ESTALE, a
        // file server that is back has forgotten the open file.
        const { code } = error as NodeJS.ErrnoException
        if (code !== 'EPIPE' && code !== 'ESTALE') throw error
        return writeInPool(await this.open(), batch)
      }
    })
  }

  /** Keeps the old descriptor if the path cannot be opened. */
  async reopen(): Promise<void> {
    await this.operations.run(async () => this.open())
  }

  async close(): Promise<void> {
    await this.operations.run(async () => this.replaceDescriptor(undefined))
  }

  private async open(): Promise<number> {
    // A FIFO that has disappeared must not be replaced by a regular file.
    const flags = this.isFifo ? appendFlags : appendFlags | O_CREAT
    const opened = await promisify(open)(this.path, flags, 0o600)
    await this.replaceDescriptor(opened)
    return opened
  }

  private async replaceDescriptor(next: number | undefined): Promise<void> {
    const previous = this.descriptor
    this.descriptor = next
    if (previous !== undefined) await promisify(close)(previous)
  }
}
