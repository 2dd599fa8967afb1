import { open, type FileHandle } from 'node:fs/promises'

/** An empty chunk of a snapshot, after which its reader lets the event loop run. */
export const nothingYet: Uint8Array = new Uint8Array(0)

/** Yields empty chunks until the work has ended, and then returns its result or throws its error. */
function* awaited<Result>(work: Promise<Result>): Generator<Uint8Array, Result> {
  // The array is empty until the work has ended, and then holds its one outcome.
  const outcomes: PromiseSettledResult<Result>[] = []
  void Promise.allSettled([work]).then((settled) => outcomes.push(...settled))

  let outcome = outcomes.pop()
  while (outcome === undefined) {
    yield nothingYet
    outcome = outcomes.pop()
  }

  if (outcome.status === 'rejected') throw outcome.reason
  return outcome.value
}

/**
 * A new temporary file, in which a database is compacted for a backup. It lies beside the backup, on a mount that may
 * hang, so the main thread never waits for it. Each method is a generator that yields empty chunks until its work is
 * done, and the snapshot's own generator calls it with `yield*`.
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
    void Promise.allSettled([this.handle.then(async (handle) => handle.close())])
  }
}
