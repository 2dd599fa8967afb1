import { closeSync, constants, openSync, statSync, writeSync } from 'node:fs'

/** A destination for bytes that never waits for its reader. */
export interface Sink {
  /** Returns the number of bytes written. Throws EAGAIN if the reader is behind. */
  write(bytes: Uint8Array): number
  /** Opens the path again, which may now name another file. */
  reopen?(): void
  close?(): void
}

interface StandardStream {
  readonly isTTY: boolean
  /** A file has no handle. */
  readonly _handle?: { setBlocking?(isBlocking: boolean): void }
}

/**
 * Standard output or standard error. A socket cannot be opened again by its path, so the descriptor itself is made
 * non-blocking, for which Node.js has no documented function. Other processes that share it may change the mode at any
 * time, so it is set before each write.
 */
export function standardSink(descriptor: 1 | 2): Sink {
  const { isTTY, _handle: handle }: StandardStream = descriptor === 1 ? process.stdout : process.stderr
  const setBlocking = (isBlocking: boolean): void => {
    if (process.platform !== 'win32') handle?.setBlocking?.(isBlocking)
  }
  return {
    write: (bytes) => {
      setBlocking(false)
      const written = writeSync(descriptor, bytes)
      // Other programs expect a terminal to block, so it stays non-blocking only while it is stalled.
      if (isTTY && written === bytes.length) setBlocking(true)
      return written
    },
  }
}

const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK, O_NOCTTY } = constants

/** A file, FIFO or device. A FIFO's reader may start later, and may restart. */
export class PathSink implements Sink {
  private readonly path: string
  private readonly isFifo: boolean
  private descriptor: number | undefined

  /** Throws if the path cannot be written. */
  constructor(path: string) {
    this.path = path
    this.isFifo = statSync(path, { throwIfNoEntry: false })?.isFIFO() === true
    try {
      this.reopen()
    } catch (error) {
      // ENXIO: the FIFO has no reader yet.
      if (!this.isFifo || (error as NodeJS.ErrnoException).code !== 'ENXIO') throw error
    }
  }

  write(bytes: Uint8Array): number {
    try {
      return writeSync(this.descriptor ?? this.reopen(), bytes)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EPIPE') throw error
      // The next reader may have created a new FIFO.
      return writeSync(this.reopen(), bytes)
    }
  }

  /** Keeps the old descriptor if it throws. */
  reopen(): number {
    const opened = openSync(this.path, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | (this.isFifo ? 0 : O_CREAT), 0o600)
    this.close()
    return (this.descriptor = opened)
  }

  close(): void {
    if (this.descriptor !== undefined) closeSync(this.descriptor)
    this.descriptor = undefined
  }
}
