import type { Index } from '../../core/index.ts'

/**
 * Remembers how many commands this member's snapshots contain. Commands are numbered in the order of the log, so a
 * snapshot with 70 commands has those up to number 70. A saved database counts as a snapshot.
 *
 * `OutcomeGuard`, which keeps the outcomes of recent commands, asks two things: whether a wrong outcome is already in a
 * snapshot, and which outcomes it can forget because no restart will replay their commands.
 *
 * The two differ, because the machine takes a snapshot first, and the consensus engine only later makes it the
 * _restart point_, from which a restart replays the log. In between, the snapshot is _pending_.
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
   * Returns the number of commands at the restart point if that has moved to a pending snapshot, and otherwise
   * undefined. `restartIndex` is the log index of the engine's snapshot. The snapshots up to there stop being pending.
   */
  takeRestartPoint(restartIndex: Index | undefined): number | undefined {
    if (restartIndex === undefined) return undefined

    const newest = this.pending.findLast(({ index }) => index <= restartIndex)
    if (newest !== undefined) this.pending = this.pending.filter(({ index }) => index > restartIndex)
    return newest?.commands
  }
}
