import type { Index } from '../../core/index.ts'
import { isDue, type OwnDigest } from './digests.ts'
import { extraSumsKeeperOf } from './extra-sums.ts'
import type { MachineState } from '../machine-state.ts'
import type { DigestSource } from '../storage.ts'

/** A digest of the state after this number of commands. */
export type CountedDigest = OwnDigest & { readonly commands: number }

/** A digest that is being computed. */
interface Work {
  /** What was already known of it at the start. */
  readonly known: Omit<CountedDigest, 'sum' | 'length'>
  readonly source: DigestSource
  /** The checksum of the timers, keys, events and clients at the start. */
  readonly systemSum: number
  readonly isUrgent: boolean
  hasBegun: boolean
}

/** Under the rule `comparisonOnRequest`, only this many first commands cause digests. Most bugs show up that early. */
const earlyCommands = 1000

/**
 * A digest is a checksum of the state after a log entry, which members compare to detect divergence. This class decides
 * after which entries this member computes one, and computes it in steps while commands continue. A digest is due on a
 * replicated schedule, after a migration, and when a member asks for one through the log.
 */
export class OwnDigests {
  private readonly state: MachineState
  /** The newest decided entry that asks for a digest. A replay skips the earlier ones. */
  private requested: Index = 0
  /** Whether a member waits for that digest, or for one that it has replaced. */
  private isRequestUrgent = false
  private work: Work | undefined

  constructor(state: MachineState) {
    this.state = state
  }

  get isComputing(): boolean {
    return this.work !== undefined
  }

  /** Whether a member serves no calls until it has the digest that is being computed. */
  get isUrgent(): boolean {
    return this.work?.isUrgent === true
  }

  /** Asks for a digest after the entry at `index`, which is decided but may not be applied yet. */
  request(index: Index, isUrgent: boolean): void {
    this.requested = index
    this.isRequestUrgent ||= isUrgent
  }

  /** Called after each entry. Begins a digest if one is due. */
  applied(index: Index): void {
    const { state } = this
    const isRequested = index === state.lastMigrationIndex || (index === this.requested && state.isSupported)
    if (!this.isScheduled() && !isRequested) return

    const isUrgent = this.isUrgent || (index === this.requested && this.isRequestUrgent)
    if (index >= this.requested) this.isRequestUrgent = false
    this.begin(index, isUrgent)
  }

  /** Whether the schedule calls for a digest. It advances that replicated schedule, so call it after every entry. */
  private isScheduled(): boolean {
    const { schedule, commands, rules } = this.state
    if (!isDue(schedule, commands)) return false

    // Under load, members would report different ones of these digests, which displace those that they all report.
    if (rules.comparisonOnRequest && commands > earlyCommands) return false

    // During a replay the newest digest replaces the earlier ones: only the newest reports are kept for comparison.
    return this.work?.hasBegun !== true
  }

  begin(index: Index, isUrgent = false): void {
    const { storage, commands, system } = this.state
    this.cancel()

    const extra = extraSumsKeeperOf(storage)?.extraSums()
    const known = { index, commands, ...(extra && { extra }) }
    this.work = { known, systemSum: system.sum, source: storage.digest(), isUrgent, hasBegun: false }
  }

  /** Returns the digest once it is complete. */
  step(): CountedDigest | undefined {
    const { work } = this
    if (work === undefined) return undefined

    work.hasBegun = true
    const sums = work.source.step()
    if (sums === undefined) return undefined

    this.cancel()
    return withSystemSum(work.systemSum, { ...sums, ...work.known })
  }

  cancel(): void {
    this.work?.source.close?.()
    this.work = undefined
  }
}

/** Two states count as equal if either of their checksums is, so both must cover the system state. */
function withSystemSum(systemSum: number, digest: CountedDigest): CountedDigest {
  if (systemSum === 0) return digest

  const { sum, content } = digest
  return {
    ...digest,
    sum: (sum ^ systemSum) >>> 0,
    ...(typeof content === 'number' && { content: (content ^ systemSum) >>> 0 }),
  }
}
