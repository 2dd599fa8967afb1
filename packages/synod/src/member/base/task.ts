// Lets a sequence of disk operations be written as straight-line code, although `Disk` reports results by callback.
//
// An async function would do the same, but it resumes later, from the promise queue. A member must handle a result
// inside the disk's callback, so that the order of events stays deterministic. Generators make that possible:
//
//   const result = await operation()                              // in an async function
//   const result = yield* waitOrThrow((done) => operation(done))  // in a task

import { DiskError, isError, type Disk } from '../../core/index.ts'

/** Starts an operation, and calls `done` with the outcome when the operation has finished. */
type StartOperation<Outcome> = (done: (outcome: Outcome) => void) => void

/**
 * A generator that yields each operation that it wants to wait for. `runTask` starts the operation, and resumes the
 * generator with the outcome.
 */
export type Task<Result> = Generator<StartOperation<unknown>, Result, unknown>

/** Waits for an operation, and returns its outcome, even if the outcome is an error. */
export function* waitFor<Outcome>(start: StartOperation<Outcome>): Task<Outcome> {
  return (yield start) as Outcome
}

/** Waits for an operation, and returns its result. If the operation fails, its error is thrown. */
export function* waitOrThrow<Result = undefined>(start: StartOperation<Result | Error>): Task<Result> {
  const outcome = yield* waitFor(start)
  if (isError(outcome)) throw outcome
  return outcome
}

/**
 * Runs a task to its end, and calls `done` with the result. If the task throws a `DiskError`, `done` receives that
 * error instead. Any other exception is not caught.
 */
export function runTask<Result>(task: Task<Result>, done: (outcome: Result | DiskError) => void): void {
  const resume = (previousOutcome?: unknown): void => {
    let next: IteratorResult<StartOperation<unknown>, Result>
    try {
      next = task.next(previousOutcome)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      done(error)
      return
    }

    if (next.done === true) {
      done(next.value)
    } else {
      const startOperation = next.value
      startOperation(resume)
    }
  }

  resume()
}

/** Removes a file. It is not an error if the file does not exist. */
export function* removeIfPresent(disk: Disk, name: string): Task<void> {
  const error = yield* waitFor<DiskError | undefined>((done) => disk.remove(name, done))
  if (error !== undefined && error.code !== 'not-found') throw error
}

/**
 * Gives a completely written temporary file its final name. The file is synced first, so that a power failure cannot
 * leave a half-written file under that name. The directory is synced last, to make the rename itself durable.
 */
export function* publishFile(disk: Disk, temporary: string, name: string): Task<undefined> {
  yield* waitOrThrow((done) => disk.sync(temporary, done))
  yield* waitOrThrow((done) => disk.rename(temporary, name, done))
  return yield* waitOrThrow((done) => disk.syncDirectory(done))
}
