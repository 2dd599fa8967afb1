import type { Logger } from 'synod/internal/core'

/** The log message of a member that has caught up from a peer's snapshot. Other code searches the timeline for it. */
export const installed = 'installed a snapshot'

/** Receives what the simulation learns from a member's log. */
interface LogListener {
  /** Adds a line to the run's timeline, which is printed if the seed fails. */
  note(text: string): void
  lostLeader(): void
  /** The member has learned of a new leader, which may be the member itself. */
  foundLeader(id: unknown, term: unknown): void
}

/** The logger of a simulated member. It prints nothing, but tells the listener who leads, and what else matters. */
export function memberLogger(listener: LogListener): Logger {
  return {
    debug: () => undefined,
    // Depending on the engine, the log speaks of a leader and its term, or of a primary and its view.
    info: (message, fields: Partial<Record<'leader' | 'term' | 'primary' | 'view', unknown>> = {}) => {
      if (message === installed) listener.note(message)
      else if (/^lost (leader|primary) /.test(message)) listener.lostLeader()
      else if (/^(elected leader|(new )?primary) /.test(message))
        listener.foundLeader(fields.leader ?? fields.primary, fields.term ?? fields.view)
    },
    warn: () => undefined,
    error: (message, fields: { error?: unknown } = {}) => {
      listener.note(message)

      // A real member catches and logs these exceptions, and goes on. But they are bugs, which must fail the seed. So
      // throw the exception again, from a microtask, where the member cannot catch it.
      if (/^(a handler failed|internal error in)/.test(message))
        queueMicrotask(() => {
          throw fields.error
        })
    },
  }
}
