import { isInstance, type Logger } from '../../core/index.ts'
import { handlersOf, isThenable, plainKind, type MachineCode } from '../../machine/index.ts'
import { unlessAborted } from '../base/abort.ts'

/**
 * A read that takes this long causes a warning. It is the default election timeout, after which a leader may be
 * replaced.
 */
const slowMs = 1000
const asyncAdvice =
  'the function passed to `read` must not be async, because commands change the state at each `await`: return the data first, and await afterward'

interface SelectionParts {
  readonly code: MachineCode
  readonly host: { now(): number }
  readonly log: Logger
}

/**
 * Runs _selections_, the functions that callers pass to `read` to pick data from the state. It reports a selection that
 * is slow, or that is asynchronous although the state may change under it.
 */
export class Selections {
  private readonly parts: SelectionParts
  private hasWarned = false

  constructor(parts: SelectionParts) {
    this.parts = parts
  }

  /** Returns what `select` returns. `version` is the version of the machine whose state it reads. */
  run(select: () => unknown, version: number, signal: AbortSignal | undefined): unknown {
    const { code, host, log } = this.parts
    const began = host.now()
    const result = select()
    const milliseconds = Math.round(host.now() - began)
    if (milliseconds >= slowMs)
      log.warn('a read has blocked this member, and cannot be interrupted: add an index, or read in pages', {
        milliseconds,
      })

    if (!isThenable(result)) return result

    // The selection is asynchronous. That is safe for a plain JavaScript state, which is immutable. Any other kind of
    // storage, such as SQLite, changes in place while the selection waits.
    if (code.kinds.get(version) !== plainKind) this.reportAsync(result)
    return unlessAborted(Promise.resolve(result), signal)
  }

  /**
   * Throws if the machine declares its `commands`. For a machine with only an `apply` function, it warns once instead,
   * because existing programs may read this way.
   */
  private reportAsync(result: PromiseLike<unknown>): void {
    const declaresCommands = handlersOf(this.parts.code.machine) !== undefined
    if (declaresCommands) refusePromise(result, asyncAdvice)

    if (!this.hasWarned) this.parts.log.warn(asyncAdvice)
    this.hasWarned = true
  }
}

/**
 * Throws a `TypeError` because a function has returned a promise where none is allowed. Nobody will await that promise,
 * so its errors are ignored here. An unhandled rejection would end the process.
 */
export function refusePromise(result: PromiseLike<unknown>, message: string): never {
  if (isInstance(result, Promise)) result.catch(() => undefined)
  throw new TypeError(message)
}
