/**
 * Lets the cluster archive to a store with faults, and checks what can be restored from it.
 *
 * @module
 */
import { choose, messageOf, present, type RandomState } from 'synod/internal/core'
import { parseKey } from '../../../../packages/synod/src/replicate/archive/layout.ts'
import type { ArchiveSettings } from '../../../../packages/synod/src/replicate/archive/parts.ts'
import type { Target } from '../../../../packages/synod/src/replicate/archive/restore/points.ts'
import { replayArchive } from '../../../../packages/synod/src/replicate/archive/restore/replay.ts'
import { surveyLineage, type Survey } from '../../../../packages/synod/src/replicate/archive/restore/survey.ts'
import type { MemoryStore } from '../archive/memory-store.ts'
import { Draws, pick } from 'synod/internal/simulator'
import type { SqlState } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import { lineagesIn, lossBetween, metricOf, surveyOf } from '../archive/contents.ts'
import { SimulatedStore, type StoreChange } from '../archive/simulated-store.ts'
import { Violation } from '../guarantees.ts'
import type { LibsqlGuarantee } from './guarantees.ts'
import { append, hasBulkRows, readDatabase, statesOf, type FinalState } from './ledger.ts'
import { libsqlMachine } from '../../../../packages/synod/src/libsql/storage/machine.ts'
import type { ArchivePlan } from './plan.ts'
import type { LibsqlTrial } from './trial.ts'

const conditions = ['working', 'working', 'working', 'down', 'slow', 'hanging', 'full', 'flaky', 'flaky'] as const
const smallLimits = { leaderMemory: 48_000, followerMemory: 24_000, segment: 8000 }
/** Longer than the pauses after failures, and than the last late change. */
const recoveryMs = 60_000
const promisedLagMs = 5000
/** A member with a wrong clock takes a peer's time from a message, which may have been delayed for this long. */
const borrowedTimeErrorMs = 10_000
const restoresPerRun = 6

/** The archive as it was at some moment. With `isComplete`, it must have the whole ledger. */
interface Copy {
  readonly store: MemoryStore
  readonly isComplete: boolean
}

export class ArchiveTrial {
  readonly settings: ArchiveSettings
  private readonly plan: ArchivePlan
  private readonly store: SimulatedStore
  /** The trial is built after the cluster, which needs `settings`. */
  private readonly trial: () => LibsqlTrial
  private readonly stream: RandomState
  private readonly copies: Copy[] = []
  private hasFaults = true
  /** The first violation inside the store. Thrown there, it would only look like a failure of the store. */
  private violation: unknown
  private final: FinalState | undefined

  constructor(plan: ArchivePlan, seed: number, trial: () => LibsqlTrial) {
    this.plan = plan
    this.trial = trial
    this.stream = new Draws(seed).for('archive')
    this.store = new SimulatedStore(() => trial().replicas)
    this.store.aroundChange = (change, apply) => this.checkChange(change, apply)

    // With one place for all members, no crash begins a lineage. The short runs give each member its own.
    this.settings = {
      store: this.store,
      keepMs: plan.keepMs,
      place: 'cluster',
      ...(plan.hasLittleMemory && { limits: smallLimits }),
    }
  }

  /** Changes the store's condition every few seconds, until `finish` is called. */
  async disturb(): Promise<void> {
    const { replicas, acknowledgedAt, noteFault } = this.trial()
    const skewed = pick(this.stream, replicas.members)

    for (;;) {
      await replicas.sleep(500 + choose(this.stream, 4000))
      if (!this.hasFaults) return

      // Before the first write, two members whose clocks differ have no way to tell which is right.
      if (acknowledgedAt.size > 0) replicas.skewClock(skewed, this.plan.skewMs)

      this.copies.push({ store: this.store.copy(), isComplete: false })
      this.store.condition = pick(this.stream, conditions)
      noteFault('*', `the archive's store is ${this.store.condition}`)
    }
  }

  private checkChange({ type, key, isLate }: StoreChange, apply: () => void): void {
    const { checks, replicas } = this.trial()
    const { contents } = this.store
    const before = surveyOf(contents)
    if (type === 'put' && isLate && isBelowUnrecordedBase(before, key)) return

    apply()
    const after = surveyOf(contents)

    if (type === 'delete') checks.count('archived objects that were deleted')
    if (isLate) checks.count('changes to the archive that took effect late')

    const loss = lossBetween(before, after, replicas.timeOfDay - this.plan.keepMs + this.timeErrorMs)
    const damage = [...after.damage, ...lineagesIn(contents).slice(1)]
    const context = `after the ${type} of ${key}`
    try {
      checks.demand('retention deletes nothing that is needed', loss === undefined, () => `${context}, ${loss}`)
      checks.demand('the archive is one lineage, without damage', damage.length === 0, () => `${context}: ${damage[0]}`)
    } catch (error) {
      this.violation ??= error
    }
  }

  private get timeErrorMs(): number {
    return this.plan.skewMs === 0 ? 0 : borrowedTimeErrorMs
  }

  /** Ends the store's faults, and checks that the archive catches up, keeps up, and then rests. */
  async finish(): Promise<void> {
    const { replicas, checks } = this.trial()
    this.hasFaults = false
    this.store.condition = 'working'

    await replicas.sleep(recoveryMs)
    const lags = replicas.members.flatMap((member) => metricOf(replicas.replica(member), 'archive_lag_seconds') ?? [])
    checks.demand('the archive catches up', lags.join() === '0', () => `the leaders report the lags [${lags.join()}]`)

    await this.writeAndWait()
    this.copies.push({ store: this.store.copy(), isComplete: true })

    // A snapshot or a pass of retention may still follow the last write.
    await replicas.sleep(recoveryMs)
    const { uploads } = this.store
    await replicas.sleep(3_600_000)
    const idleUploads = this.store.uploads - uploads
    checks.demand('an idle cluster uploads nothing', idleUploads === 0, () => `it has made ${idleUploads} in an hour`)

    this.final = await replicas.replica().read(readDatabase)
    if (this.violation !== undefined) throw this.violation
  }

  /** The second write waits for the next round. Short sleeps keep the simulator from skipping over the uploads. */
  private async writeAndWait(): Promise<void> {
    const trial = this.trial()
    const member = pick(this.stream, trial.replicas.members)
    const write = async (): Promise<void> => {
      await trial.callerOf(member).client.execute({ sql: append, args: [trial.newId(member), 'append'] })
    }

    await write()
    await trial.replicas.sleep(300)
    await write()
    for (let waited = 0; waited < promisedLagMs; waited += 10) await trial.replicas.sleep(10)
  }

  /** Restores some points from the copies. A restore uses real timers, so this runs after the simulation. */
  async checkRestores(): Promise<void> {
    const { checks } = this.trial()
    const { ledger } = present(this.final, 'the scenario has ended')

    for (const { store } of this.copies.filter(({ isComplete }) => isComplete)) {
      const { length } = (await this.restore(store, undefined)).ledger
      const details = (): string => `the newest point has ${length} of ${ledger.length} entries`
      checks.demand('the archive has a write within five seconds', length === ledger.length, details)
    }

    const usable = this.copies.filter(({ store }) => surveyOf(store).ranges.length > 0)
    for (let round = 0; round < restoresPerRun; round++) {
      const { store } = pick(this.stream, usable)
      const { ranges } = surveyOf(store)
      if (ranges.length > 1) checks.count('restores from an archive with a gap')

      const { from, to } = pick(this.stream, ranges)
      const time = this.timeBetween(from.time, to.time)
      this.checkTime(await this.restore(store, { time }), time)
    }
  }

  /** Prefers the moment of a response, where a mistake of a millisecond shows. */
  private timeBetween(first: number, last: number): number {
    const responses = [...this.trial().acknowledgedAt.values()].filter((time) => first <= time && time <= last)
    return responses.length > 0 ? pick(this.stream, responses) : first + choose(this.stream, last - first + 1)
  }

  /** Throws unless the result is one of the states that the cluster has had. */
  private async restore(store: MemoryStore, target: Target | undefined): Promise<FinalState> {
    const { checks } = this.trial()
    const restored = await restoreDatabase(store, target).catch((error: unknown) => {
      throw new Violation<LibsqlGuarantee>(sameState, messageOf(error))
    })
    checks.count('restores from the archive')
    if (hasBulkRows(restored.summary)) checks.count('restores with the rows of a large transaction')

    const expected = present(this.final, 'the scenario has ended').ledger.slice(0, restored.ledger.length)
    const expectedState: Record<string, unknown> = { ...statesOf(expected).at(-1) }
    const fields = restored.summary.flatMap((observation) => Object.entries(observation))
    const isSame =
      JSON.stringify(restored.ledger) === JSON.stringify(expected) &&
      fields.every(([name, value]) => expectedState[name] === value)
    checks.demand(sameState, isSame, () => `the cluster never had the state ${JSON.stringify(restored.summary)}`)
    return restored
  }

  /** The state must have every write that was acknowledged by then, and none that was begun later. */
  private checkTime({ ledger }: FinalState, time: number): void {
    const { checks, beganAt, acknowledgedAt } = this.trial()
    const written = present(this.final, 'the scenario has ended').ledger

    const lost = written
      .slice(ledger.length)
      .find(({ id }) => (acknowledgedAt.get(id) ?? Infinity) < time - this.timeErrorMs)
    checks.demand(sameState, lost === undefined, () => `a restore to ${time} lacks ${lost?.id}`)

    const early = ledger.find(({ id }) => (beganAt.get(id) ?? 0) > time + this.timeErrorMs)
    checks.demand(sameState, early === undefined, () => `a restore to ${time} has ${early?.id}, which began later`)
  }
}

/**
 * Whether the key is that of a snapshot below a base up to which retention has deleted without recording a gap, as it
 * must in a full store. Such a snapshot looks like damage until the next pass deletes it. That is a documented limit, so
 * the campaign lets its late put get lost.
 */
function isBelowUnrecordedBase({ lineage, listing }: Survey, key: string): boolean {
  const name = parseKey(lineage, key)
  const base = listing.snapshots[0]
  if (name?.type !== 'snapshot' || base === undefined || name.index >= base.index) return false

  const hasOlderLog = listing.segments.some(({ index }) => index <= name.index)
  return !hasOlderLog && !listing.gaps.some(({ after, index }) => after === 0 && index >= base.index)
}

const sameState = 'a restore has the state that the cluster had then'

/** Returns the database at `target`, or by default at the end. Throws if the lineage has any damage. */
export async function restoreDatabase(
  store: MemoryStore,
  target: Target | undefined,
  lineage: string | undefined = lineagesIn(store)[0],
): Promise<FinalState> {
  const survey = await surveyLineage(store, present(lineage, 'the archive has a lineage'), {})
  const replayed = await replayArchive(survey, target, { store, machineFor: () => libsqlMachine() })

  try {
    // A restore works around a bad object if it can, but there must be none.
    const [damage] = survey.damage
    if (damage !== undefined) throw new Error(damage)

    const state = replayed.machine.state.storage.state as SqlState
    const hasTables = state.query('SELECT 1 FROM ledger', []).type !== 'failure'
    return hasTables ? readDatabase(state) : { ledger: [], summary: [] }
  } finally {
    await replayed.close()
  }
}
