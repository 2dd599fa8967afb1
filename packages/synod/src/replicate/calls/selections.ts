import { isInstance } from '../../core/index.ts'
import type { Logger } from '../../core/index.ts'
import { handlersOf, plainKind, type MachineCode } from '../../machine/index.ts'
import { unlessAborted } from '../abort.ts'
import { isThenable } from '../../machine/index.ts'

/** A member that is blocked for the default election timeout may lose its leadership. */
const slowMs = 1000
const asyncAdvice =
  'the function passed to `read` must not be async, because commands change the state at each `await`: return the data first, and await afterward'

interface SelectionParts {
  readonly code: MachineCode
  readonly host: { now(): number }
  readonly log: Logger
}

/** Runs the functions with which callers read the state, and reports those that are slow or asynchronous. */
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
    // A plain state is immutable, so it is safe to read it across an `await`.
    if (code.kinds.get(version) !== plainKind) this.reportAsync(result)
    return unlessAborted(Promise.resolve(result), signal)
  }

  /** Throws for a machine with `commands`. For others it only warns, because existing programs may read this way. */
  private reportAsync(result: PromiseLike<unknown>): void {
    if (handlersOf(this.parts.code.machine) !== undefined) refusePromise(result, asyncAdvice)
    if (!this.hasWarned) this.parts.log.warn(asyncAdvice)
    this.hasWarned = true
  }
}

/** Throws a `TypeError` for a promise that nobody will await. Its own rejection must not also end the process. */
export function refusePromise(result: PromiseLike<unknown>, message: string): never {
  if (isInstance(result, Promise)) result.catch(() => undefined)
  throw new TypeError(message)
}
