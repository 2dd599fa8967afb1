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
  /** Whether a member serves no calls until it has this digest. */
  readonly isUrgent: boolean
  /** Whether `step` has been called for it. */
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
  /** The newest decided entry that asks for a digest, or 0 if none has. A replay skips the earlier ones. */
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

    // The new digest replaces the one in progress, so it inherits that one's urgency.
    const isUrgent = this.isUrgent || (index === this.requested && this.isRequestUrgent)
    if (index >= this.requested) this.isRequestUrgent = false
    this.begin(index, isUrgent)
  }

  /** Whether the schedule calls for a digest. It advances that replicated schedule, so call it after every entry. */
  private isScheduled(): boolean {
    const { schedule, commands, rules } = this.state
    if (!isDue(schedule, commands)) return false

    // The scheduled digests end after the early commands. Under load, each member would finish different ones of them,
    // and those reports would displace the ones that all members have, and that can be compared.
    if (rules.comparisonOnRequest && commands > earlyCommands) return false

    // A digest that is partly computed is finished first. One that has not had a step yet, as during a replay, is
    // replaced, because only the newest reports are kept for comparison.
    return this.work?.hasBegun !== true
  }

  /** Starts a digest of the current state, which is that after the entry at `index`. Cancels any other. */
  begin(index: Index, isUrgent = false): void {
    const { storage, commands, system } = this.state
    this.cancel()

    const extra = extraSumsKeeperOf(storage)?.extraSums()
    const known = { index, commands, ...(extra && { extra }) }
    this.work = { known, systemSum: system.sum, source: storage.digest(), isUrgent, hasBegun: false }
  }

  /** Does a part of the work. Returns the digest once it is complete, and otherwise undefined. */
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

/**
 * Mixes in the checksum of the timers, keys, events and clients, which is 0 if there are none. Two states count as equal
 * if either `sum` or `content` is, so both must include it.
 */
function withSystemSum(systemSum: number, digest: CountedDigest): CountedDigest {
  if (systemSum === 0) return digest

  const { sum, content } = digest
  return {
    ...digest,
    sum: (sum ^ systemSum) >>> 0,
    ...(typeof content === 'number' && { content: (content ^ systemSum) >>> 0 }),
  }
}
