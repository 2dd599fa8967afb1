import type { Durable, Pbft, Proposal, SingleMessage } from '../../../protocols/pbft/index.ts'
import { entryAt } from '../../../protocols/pbft/state.ts'
import type { Check } from '../../../simulator/index.ts'
import type { Monitor } from './monitor.ts'

export const repairCheckName = 'a replica that has lost data abstains until its lost votes cannot matter'

/** The messages that could contradict a forgotten one. */
const voteTypes: ReadonlySet<SingleMessage['type']> = new Set([
  'prePrepare',
  'prepare',
  'commit',
  'checkpoint',
  'tellCommitted',
])

/**
 * Checks a repair. The replica casts no vote until it is over, and trusts no voters that are older than those on its
 * disk. The repair may end only when the cluster is past every vote that the replica may have forgotten. Those votes
 * reach at most one window, and one view, beyond the decision of a request that the replica has signed since the loss.
 */
export class RepairMonitor implements Monitor {
  private readonly pbft: Pbft
  private readonly check: Check
  /** The numbers of the requests that the replica has signed since it started. */
  private readonly signed = new Set<number>()
  /** The first decision of one of those. */
  private freshDecision: Proposal | undefined

  constructor(pbft: Pbft, check: Check) {
    this.pbft = pbft
    this.check = check
  }

  proposed(requestNumber: number, _: unknown, isAccepted: boolean): void {
    if (isAccepted) this.signed.add(requestNumber)
  }

  decided(sequence: number): void {
    const { state, env } = this.pbft
    const entry = entryAt(state, sequence)
    const command = entry?.request?.command
    if (command?.origin === env.self && this.signed.has(command.sequence)) this.freshDecision ??= entry?.certificate
  }

  sent({ type }: SingleMessage): void {
    const { state, env } = this.pbft
    if (state.repair === undefined) return

    this.check.markInForce()
    if (voteTypes.has(type)) this.check.fail(`${env.self} sends a ${type} message during its repair`)
  }

  received({ type }: SingleMessage): void {
    const { state, env } = this.pbft
    if (type !== 'offer' || state.repair === undefined) return

    const known = state.repair.configuration
    const older = Object.values(state.confirmed).find(({ executed }) => executed.configuration < known)
    if (older === undefined) return
    this.check.fail(
      `${env.self} was in configuration ${known}, but trusts a snapshot from ${older.executed.configuration}`,
    )
  }

  persisted({ type }: Durable): void {
    if (type !== 'repaired') return

    const problem = this.problemWithEnd()
    if (problem !== undefined) this.check.fail(`${this.pbft.env.self} ends its repair ${problem}`)
  }

  private problemWithEnd(): string | undefined {
    const { state, env, options } = this.pbft
    if (this.freshDecision === undefined) return 'before any request that it has signed since the loss is decided'

    const { view, sequence } = this.freshDecision
    const lastLostVote = sequence + options.window
    if (state.stable.sequence < lastLostVote)
      return `at checkpoint ${state.stable.sequence}, but may have voted up to ${lastLostVote}`

    const isVoter = state.replicas.includes(env.self)
    return isVoter && state.view <= view ? `in view ${state.view}, which it may have left before the loss` : undefined
  }
}
