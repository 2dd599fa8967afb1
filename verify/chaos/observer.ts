import { CallFailed } from '../../bench/src/endpoint.ts'
import type { ServerProcess } from '../../bench/src/cluster.ts'

/** Polls every member's status, to find the leader for `Faults` and to count elections. */
export class Observer {
  /** By term, the first member that reported itself as the leader. */
  private readonly leaders = new Map<number, ServerProcess>()
  /** The same, but only for members that did so in two responses in a row. */
  private readonly confirmed = new Map<number, ServerProcess>()
  private highestTerm = 0
  private stopped = false
  private readonly loops: Promise<void>[] = []
  /** Terms in which two members led: there must be none. */
  readonly contradictions: string[] = []

  /** Polls this member until `stop`, even after its removal, because it could still claim to lead. */
  follow(member: ServerProcess): void {
    this.loops.push(this.watch(member))
  }

  async stop(): Promise<void> {
    this.stopped = true
    await Promise.all(this.loops)
  }

  /** The leader of the newest term in which a leader was seen. */
  get leader(): ServerProcess | undefined {
    return this.leaders.get(Math.max(...this.leaders.keys()))
  }

  /** The number of terms in which a leader was seen. */
  get elections(): number {
    return this.leaders.size
  }

  /** The highest term. Some terms below it elected no leader, or one that was never seen. */
  get terms(): number {
    return this.highestTerm
  }

  private async watch(member: ServerProcess): Promise<void> {
    let termLedBefore = 0
    while (!this.stopped) {
      await new Promise((resolve) => setTimeout(resolve, 100))
      if (!member.running) continue

      try {
        const { memberId, leader, raftTerm } = await member.status(500)
        this.highestTerm = Math.max(this.highestTerm, raftTerm)
        if (leader === memberId) {
          // A server may not read its leader and term atomically, so require two equal responses in a row.
          this.recordLeader(member, raftTerm, termLedBefore === raftTerm)
          termLedBefore = raftTerm
        } else termLedBefore = 0
      } catch (error) {
        // Calls are expected to fail while members are down or frozen.
        if (!(error instanceof CallFailed)) throw error
      }
    }
  }

  private recordLeader(member: ServerProcess, term: number, confirmed: boolean): void {
    if (!this.leaders.has(term)) this.leaders.set(term, member)
    if (!confirmed) return

    const known = this.confirmed.get(term)
    if (known === undefined) this.confirmed.set(term, member)
    else if (known !== member) this.contradictions.push(`${known.name} and ${member.name} both led term ${term}`)
  }
}
