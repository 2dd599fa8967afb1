import type { Index } from '../../core/index.ts'
import { advanceIfDue } from './digest-schedule.ts'
import type { OwnDigest } from './digests.ts'
import { extraSumsKeeperOf } from './extra-sums.ts'
import type { MachineState } from '../apply/machine-state.ts'
import type { DigestSource } from '../contract/storage.ts'

/** A digest of the state after this number of commands. */
export type CountedDigest = OwnDigest & { readonly commands: number }

/** A digest that is being computed. */
interface Work {
  /** The fields of the result that were known when the computation began. */
  readonly known: Omit<CountedDigest, 'sum' | 'length'>
  /** Computes the checksums of the user's state. */
  readonly source: DigestSource
  /** The checksum of Synod's own part of the state: timers, idempotency keys, events and clients. */
  readonly systemSum: number
  /** A digest is _urgent_ if some member waits for the comparison, and serves no calls until then. */
  readonly isUrgent: boolean
  /** Whether any step of the computation has been done. */
  hasBegun: boolean
}

/**
 * Scheduled digests stop after this many commands, by which time most bugs have shown up. Later digests follow only a
 * request or a migration.
 */
const earlyCommands = 1000

/**
 * Decides after which entries this member computes a digest, and computes it in steps while commands continue.
 *
 * A digest is due in three cases:
 *
 * - The schedule that all members share calls for one: after 1 command, then 2, 4, 8, and so on, at growing intervals.
 * - A migration has brought the state to a new version of the user's code.
 * - A member has requested one through the log.
 *
 * Only one digest is computed at a time, and a new one replaces the one in progress.
 */
export class OwnDigests {
  private readonly state: MachineState
  /**
   * The index of the newest entry that requests a digest, or 0. A newer request replaces an older one, so a member that
   * replays a long log computes no digests for the old requests in it.
   */
  private requestedIndex: Index = 0
  /** Whether that request is urgent, or has replaced an urgent request that was not served yet. */
  private isRequestUrgent = false
  private work: Work | undefined

  constructor(state: MachineState) {
    this.state = state
  }

  get isComputing(): boolean {
    return this.work !== undefined
  }

  /** Whether the digest that is being computed is urgent. */
  get isUrgent(): boolean {
    return this.work?.isUrgent === true
  }

  /** Asks for a digest after the entry at `index`, which is decided but may not be applied yet. */
  request(index: Index, isUrgent: boolean): void {
    this.requestedIndex = index
    this.isRequestUrgent ||= isUrgent
  }

  /** Called after each entry. Begins a digest if one is due. */
  applied(index: Index): void {
    const { state } = this
    const isAfterMigration = index === state.lastMigrationIndex
    const isRequested = index === this.requestedIndex
    // A request is served only if this member's code can run the current version.
    const servesRequest = isRequested && state.isSupported
    const isScheduled = this.advanceSchedule()
    if (!isScheduled && !isAfterMigration && !servesRequest) return

    this.begin(index, this.takeUrgency(index))
  }

  /**
   * Returns whether a digest that begins after the entry at `index` is urgent. Whoever waits for an urgent digest must
   * get one, so urgency passes from a request to its digest, and from a digest to the one that replaces it.
   *
   * For example, entry 10 is an urgent request, and entry 12 a migration. If the digest for 10 is still being computed
   * at 12, it is dropped, and the digest for 12 is urgent in its place.
   */
  private takeUrgency(index: Index): boolean {
    const replacesUrgentDigest = this.isUrgent
    const servesUrgentRequest = index === this.requestedIndex && this.isRequestUrgent

    // A request for a later entry has yet to be served, and stays urgent until then.
    if (this.requestedIndex <= index) this.isRequestUrgent = false
    return replacesUrgentDigest || servesUrgentRequest
  }

  /**
   * Returns whether the schedule calls for a digest now. The schedule is part of the replicated state, so every member
   * must call this after every entry.
   */
  private advanceSchedule(): boolean {
    const { schedule, commands } = this.state
    if (!advanceIfDue(schedule, commands)) return false

    // Scheduled digests stop because they do harm under load. No member can finish them all, so one might report the
    // digest for index 5,000, and another that for 6,000. Those cannot be compared. Worse, the cluster keeps only the
    // reports for the two newest indexes, so such reports would push out the ones that can be compared.
    if (commands > earlyCommands) return false

    // A scheduled digest does not interrupt one that is partly computed. It does replace one that has not had a step
    // yet, as happens during a replay, because the newer digest is the one that will be compared.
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
 * Mixes `systemSum`, the checksum of Synod's own part of the state, into a digest. `systemSum` is 0 while that part is
 * empty.
 *
 * A digest's `sum` is the checksum of the state's snapshot. Where equal states can have different snapshots, the digest
 * also has `content`, a checksum that does not depend on the snapshot's format. Two states count as equal if either one
 * matches, so `systemSum` must go into both.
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
