import { Malformed, type SnapshotSink } from '../../core/index.ts'
import { deferringErrors } from '../../machine/index.ts'

/**
 * Makes a sink safe to feed from `readBackup`. A sink is the object that rebuilds a state from a backup's chunks. It
 * runs the user's code, which may throw, and an error thrown in a file system callback would end the process.
 *
 * The returned sink catches the first error, and throws it later, from its `finish` method. `explain` supplies the
 * message of that error.
 */
export function reportingErrors(sink: SnapshotSink, explain: (error: unknown) => string): SnapshotSink {
  return deferringErrors(sink, (callSink) => {
    try {
      return callSink()
    } catch (cause) {
      // `deferringErrors` postpones only errors of the class `Malformed`.
      throw new Malformed(explain(cause), { cause })
    }
  })
}
