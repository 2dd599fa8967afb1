import type { MalformedHistory } from '../history.ts'
import type { Line } from './lines.ts'
import { malformed } from './lines.ts'

// What the readers of Porcupine's and Jepsen's history formats have in common. Both call a client a "process".

/**
 * The call that each process has in flight. In these formats a response repeats its call, so the two can be compared.
 */
export class CallsInFlight<Operation extends { readonly type: string }> {
  private readonly inFlight = new Map<string, { readonly line: number; readonly operation: Operation }>()

  /** Begins the process's call, and returns `operation`. Throws `MalformedHistory` if it already has one in flight. */
  invoke(line: Line, process: string, operation: Operation): Operation {
    const call = this.inFlight.get(process)
    if (call !== undefined) throw this.unanswered(line, call)
    this.inFlight.set(process, { line: line.number, operation })
    return operation
  }

  /** Ends the process's call. Throws `MalformedHistory` if it has none, or if `matches` rejects its operation. */
  respond(line: Line, process: string, matches: (operation: Operation) => boolean): void {
    const call = this.inFlight.get(process)
    if (call === undefined) throw malformed(line.number, `a call of process ${process} before its response`, line.text)
    if (!matches(call.operation)) throw this.unanswered(line, call)
    this.inFlight.delete(process)
  }

  /** The error for a line that should have been the response to `call`, but is not. */
  private unanswered(line: Line, call: { readonly line: number; readonly operation: Operation }): MalformedHistory {
    return malformed(line.number, `a response to the :${call.operation.type} call in line ${call.line}`, line.text)
  }
}
