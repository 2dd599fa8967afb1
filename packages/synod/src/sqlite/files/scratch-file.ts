import { open, type FileHandle } from 'node:fs/promises'

/** An empty chunk. It tells the reader of a snapshot to let the event loop run, and to ask again later. */
export const nothingYet: Uint8Array = new Uint8Array(0)

/**
 * Does in a generator what `await` does in an async function: `yield* awaited(work)` yields `nothingYet` until the
 * promise has settled, and then returns its result or throws its error.
 */
function* awaited<Result>(work: Promise<Result>): Generator<Uint8Array, Result> {
  // The callback fills this in while the generator is suspended.
  const progress: { outcome?: PromiseSettledResult<Result> } = {}
  void Promise.allSettled([work]).then(([outcome]) => (progress.outcome = outcome))

  while (progress.outcome === undefined) yield nothingYet

  if (progress.outcome.status === 'rejected') throw progress.outcome.reason
  return progress.outcome.value
}

/**
 * A new temporary file, in which a database is compacted for a backup.
 *
 * The file lies beside the backup, perhaps on a network mount that hangs, so the main thread must never block on it.
 * But the caller is a synchronous generator of a snapshot's chunks, and cannot await. So each method is a generator
 * too, to be called with `yield*`.
 */
export class ScratchFile {
  private readonly handle: Promise<FileHandle>

  constructor(path: string) {
    // Open it for reading and writing, by the owner only, and fail if it exists.
    this.handle = open(path, 'wx+', 0o600)
  }

  /** Waits until the file exists. */
  *created(): Generator<Uint8Array, void> {
    yield* awaited(this.handle)
  }

  *write(bytes: Uint8Array, position: number): Generator<Uint8Array, void> {
    const handle = yield* awaited(this.handle)

    for (let written = 0; written < bytes.length;) {
      const result = yield* awaited(handle.write(bytes, written, bytes.length - written, position + written))
      written += result.bytesWritten
    }
  }

  /** Returns the part of the buffer that was filled, which is empty at the end of the file. */
  *read(buffer: Uint8Array, position: number): Generator<Uint8Array, Uint8Array> {
    const handle = yield* awaited(this.handle)
    const { bytesRead } = yield* awaited(handle.read(buffer, 0, buffer.length, position))
    return buffer.subarray(0, bytesRead)
  }

  /** Closes the file, and throws if that fails: a network file system may report a failed write only now. */
  *close(): Generator<Uint8Array, void> {
    yield* awaited(this.handle.then(async (handle) => handle.close()))
  }

  /** Closes the file in the background, if it is still open. Nothing depends on its contents any more. */
  discard(): void {
    // `allSettled` serves to ignore an error.
    void Promise.allSettled([this.handle.then(async (handle) => handle.close())])
  }
}
