import type { Rejected } from '../../core/index.ts'
import type { CallIdentity } from '../../machine/index.ts'

/**
 * The calls that have exceeded the time limit on this leader. While such a command blocks the leader, its sender tries
 * again, and a client does so through other members. Those attempts must be refused without running the command.
 */
export class Overruns {
  private readonly byCall = new Map<string, { readonly reason: Rejected; readonly until: number }>()
  private readonly now: () => number

  constructor(now: () => number) {
    this.now = now
  }

  /** Remembers the call at least until its deadline. */
  add(call: CallIdentity, reason: Rejected, until: number): void {
    const now = this.now()
    for (const [key, earlier] of this.byCall) if (earlier.until < now) this.byCall.delete(key)

    this.byCall.set(keyOf(call), { reason, until })
  }

  /** Returns the error of a call that has exceeded the limit, and undefined for any other. */
  reasonOf(call: CallIdentity): Rejected | undefined {
    return this.byCall.size === 0 ? undefined : this.byCall.get(keyOf(call))?.reason
  }
}

function keyOf({ session, sequence, client }: CallIdentity): string {
  return client === undefined ? `session ${session} ${sequence}` : `client ${client.id} ${client.sequence}`
}
