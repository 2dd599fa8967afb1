import type { Index } from '../../core/index.ts'

/**
 * Remembers how many commands this member's snapshots contain. A saved database counts as a snapshot.
 *
 * The machine takes a snapshot first, and the consensus engine later makes it the _restart point_. Between those two
 * steps, the snapshot is _pending_, and a restart may still replay its commands.
 */
export class SnapshotHistory {
  private commandsInNewest = 0
  private pending: { readonly index: Index; readonly commands: number }[] = []

  /** Notes a snapshot of the state after the log entry at `index`, which has this number of commands. */
  add(index: Index, commands: number): void {
    this.pending.push({ index, commands })
    this.commandsInNewest = commands
  }

  /** Whether the command with this number is part of the newest snapshot. */
  includes(command: number): boolean {
    return command <= this.commandsInNewest
  }

  /**
   * Takes the index of the engine's snapshot, if it has one, and removes the pending snapshots up to there. Returns the
   * number of commands in the newest of them, or undefined if there was none.
   */
  takeRestartPoint(restartIndex: Index | undefined): number | undefined {
    if (restartIndex === undefined) return undefined

    const newest = this.pending.findLast(({ index }) => index <= restartIndex)
    if (newest !== undefined) this.pending = this.pending.filter(({ index }) => index > restartIndex)
    return newest?.commands
  }
}
