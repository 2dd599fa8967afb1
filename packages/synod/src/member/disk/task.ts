import { DiskError, isError, type Disk } from '../../core/index.ts'

/**
 * A sequence of disk operations, written as a generator. Unlike an async function, it continues inside the disk's
 * callback, so it is deterministic and runs inside the member.
 *
 * `yield* resultOf((done) => disk.sync(name, done))` corresponds to `await`. It yields a function that starts the
 * operation. `runTask` calls that function, and resumes the generator with the operation's outcome.
 */
export type Task<Result> = Generator<(resume: (outcome: unknown) => void) => void, Result, unknown>

/** Starts an operation, and returns what it passes to its callback. */
export function* outcomeOf<Outcome>(start: (done: (outcome: Outcome) => void) => void): Task<Outcome> {
  return (yield start) as Outcome
}

/** Like `outcomeOf`, but throws an outcome that is an error. */
export function* resultOf<Result = undefined>(start: (done: (outcome: Result | Error) => void) => void): Task<Result> {
  const outcome = yield* outcomeOf(start)
  if (isError(outcome)) throw outcome
  return outcome
}

/** `done` receives the task's result, or the `DiskError` that it has thrown. */
export function runTask<Result>(task: Task<Result>, done: (outcome: Result | DiskError) => void): void {
  const resume = (outcome?: unknown): void => {
    let step: ReturnType<typeof task.next>
    try {
      step = task.next(outcome)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      done(error)
      return
    }

    if (step.done === true) done(step.value)
    else step.value(resume)
  }

  resume()
}

export function* removeIfPresent(disk: Disk, name: string): Task<void> {
  const error = yield* outcomeOf<DiskError | undefined>((done) => disk.remove(name, done))
  if (error !== undefined && error.code !== 'not-found') throw error
}

/** Makes a finished temporary file durable under its final name. */
export function* publishFile(disk: Disk, temporary: string, name: string): Task<undefined> {
  yield* resultOf((done) => disk.sync(temporary, done))
  yield* resultOf((done) => disk.rename(temporary, name, done))
  return yield* resultOf((done) => disk.syncDirectory(done))
}
