import type { VotesNote } from '../../machine/index.ts'
import type { Verdict } from './verdicts.ts'

const votesPerNoteMax = 10_000

/**
 * If `apply` throws on some member, the members vote on whether that command is rejected. A member sends its votes by
 * putting a _note_ into the log, which lists the commands that it has applied and those that it has rejected.
 *
 * This class holds the commands on which this member may still have to vote, and builds those notes. A command is
 * identified by its number, which counts all commands in log order.
 */
export class UnvotedCommands {
  private readonly commands = new Set<number>()

  get isEmpty(): boolean {
    return this.commands.size === 0
  }

  add(command: number): void {
    this.commands.add(command)
  }

  /**
   * Returns the next note to put into the log, or undefined if there is no vote to send. `voters` is the number of
   * voters that this member knows, which the note carries.
   *
   * `voteOn` returns this member's vote on a command, or undefined if none is needed any more. A command stays in the
   * set until then, even after its vote was sent. So if a note gets lost, a later one repeats its votes.
   */
  nextNote(voters: number, voteOn: (command: number) => Verdict | undefined): VotesNote | undefined {
    const votes: Record<Verdict, number[]> = { applied: [], rejected: [] }
    let count = 0

    for (const command of this.commands) {
      const vote = voteOn(command)
      if (vote === undefined) {
        this.commands.delete(command)
        continue
      }

      if (count >= votesPerNoteMax) break
      votes[vote].push(command)
      count++
    }

    return count === 0 ? undefined : { type: 'votes', voters, ...votes }
  }
}
