import { Malformed, type SnapshotSink } from '../../core/index.ts'

/**
 * A sink receives a snapshot's bytes through `write`, and installs them in `finish`. This wraps a sink so that it
 * throws `Malformed` only from `finish`, which is where a member expects to learn that a snapshot is damaged. An
 * earlier `Malformed` is kept until then, and `sink` gets no further calls.
 *
 * `run` wraps each call of `sink`, so that the caller can handle other errors. By default, it only makes the call.
 */
export function deferringErrors(sink: SnapshotSink, run = (step: () => unknown): unknown => step()): SnapshotSink {
  let failure: Malformed | undefined

  /** Returns the step's result, or undefined if this step or an earlier one has found damage. */
  const attempt = (step: () => unknown): unknown => {
    if (failure !== undefined) return undefined

    try {
      return run(step)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      failure = error
      return undefined
    }
  }

  return {
    write: (bytes) => void attempt(() => sink.write(bytes)),
    // After damage, there is nothing more to prepare.
    prepare: () => attempt(() => sink.prepare?.()) === true,
    finish: () => {
      attempt(() => sink.finish())
      if (failure !== undefined) throw failure
    },
  }
}
