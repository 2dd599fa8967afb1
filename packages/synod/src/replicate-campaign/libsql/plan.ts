import type { EngineName } from '../../assembly/names/index.ts'
import type { RandomState } from '../../core/index.ts'
import { chance, Draws, pick } from '../../simulator/index.ts'
import { engines } from '../plan.ts'
import { transitionPlanOf, transitionPlanText, type TransitionPlan } from './transitions/plan.ts'

/** What one seed of `synod simulate libsql` does. The seed also determines the calls and the faults. */
export interface LibsqlPlan {
  readonly seed: number
  /** If it is set, the run is a short one, and takes only its engine, its limits and its calls from this plan. */
  readonly transition: TransitionPlan | undefined
  readonly engine: EngineName
  readonly members: 3 | 5
  /** The limit on a transaction, in milliseconds. */
  readonly timeLimit: number
  /**
   * What happens before the checks of progress.
   *
   * - `aimed`: an operator's faults, and cut links during transactions.
   * - `random`: also the simulator's faults. Far fewer transactions run then.
   * - `lone`: the same, but without interactive transactions.
   * - `failovers`: nothing. Instead, the leader crashes many times during those checks.
   */
  readonly faults: 'aimed' | 'random' | 'lone' | 'failovers'
  /** Whether members keep their log as in production. Otherwise they replace it with snapshots all the time. */
  readonly keepsLog: boolean
  /** Undefined if the cluster has no archive. */
  readonly archive: ArchivePlan | undefined
  /** Whether members are restarted with migrations in `setup`, after the other faults. */
  readonly hasMigrations: boolean
  /** How the database is replicated. With `switch`, the cluster begins with the replay, and switches during the faults. */
  readonly storage: 'pages' | 'replay' | 'switch'
  /** Whether some transactions change so many pages that they are staged in parts. */
  readonly hasLargeTransactions: boolean
  /** Whether statements that may be slow run on threads, where some of them take long. */
  readonly hasThreads: boolean
  /** Whether most writes during the faults are short enough to be forwarded to the leader. */
  readonly prefersShortWrites: boolean
  /** With pages, a checkpoint is due at this many frames in the WAL. */
  readonly checkpointFrames: number
}

export interface ArchivePlan {
  readonly keepMs: number
  /** Whether members keep so few entries for the store that a short outage leaves a gap. */
  readonly hasLittleMemory: boolean
  /** By how much one member's clock is wrong. */
  readonly skewMs: number
}

const dayMs = 86_400_000

/** With a shorter limit than this, a slow message suffices for the leader to take the lock from its holder. */
export const ampleTimeLimit = 1000

const faultTexts: Readonly<Record<LibsqlPlan['faults'], string>> = {
  aimed: 'faults during transactions',
  random: 'random faults',
  lone: 'random faults without interactive transactions',
  failovers: 'one failover after another',
}

const storageTexts: Readonly<Record<LibsqlPlan['storage'], string>> = {
  pages: 'pages',
  replay: 'the replay of statements',
  switch: 'a switch to pages',
}

export function libsqlPlanOf(seed: number): LibsqlPlan {
  const stream = new Draws(seed).for('plan')
  const faults = pick(stream, [
    'aimed',
    'aimed',
    'aimed',
    'random',
    'random',
    'lone',
    'failovers',
    'failovers',
  ] as const)

  return {
    seed,
    transition: transitionPlanOf(seed),
    engine: pick(stream, engines),
    members: chance(stream, 0.1) ? 5 : 3,
    timeLimit: faults === 'failovers' ? ampleTimeLimit : pick(stream, [30, 150, ampleTimeLimit]),
    faults,
    keepsLog: chance(stream, faults === 'failovers' ? 0.5 : 0.2),
    archive: chance(stream, 0.5) ? drawArchivePlan(stream) : undefined,
    hasMigrations: chance(stream, 0.5),
    ...drawStorage(new Draws(seed).for('storage'), faults),
    checkpointFrames: pick(stream, [8, 64, 512, 8192]),
  }
}

function drawStorage(
  stream: RandomState,
  faults: LibsqlPlan['faults'],
): Pick<LibsqlPlan, 'storage' | 'hasLargeTransactions' | 'hasThreads' | 'prefersShortWrites'> {
  if (chance(stream, 0.15))
    return { storage: 'replay', hasLargeTransactions: false, hasThreads: false, prefersShortWrites: false }

  // A switch restarts members, and a plan with failovers has no phase in which calls may fail.
  const switches = faults !== 'failovers' && chance(stream, 0.3)
  return {
    storage: switches ? 'switch' : 'pages',
    hasLargeTransactions: chance(stream, 0.25),
    hasThreads: chance(stream, 0.75),
    prefersShortWrites: faults !== 'failovers' && chance(stream, 0.4),
  }
}

function drawArchivePlan(stream: RandomState): ArchivePlan {
  return {
    keepMs: pick(stream, [2000, 6000, 20_000, dayMs]),
    hasLittleMemory: chance(stream, 0.5),
    skewMs: pick(stream, [0, 0, 0, 30 * dayMs, -30 * dayMs]),
  }
}

export function libsqlPlanText(plan: LibsqlPlan): string {
  if (plan.transition !== undefined) return transitionPlanText(plan.transition, plan.engine)

  const parts = [`${plan.members} members of ${plan.engine}`, storageTexts[plan.storage], faultTexts[plan.faults]]
  parts.push(`a time limit of ${plan.timeLimit} ms`)
  if (plan.keepsLog) parts.push('a long log')
  if (plan.archive !== undefined) parts.push(archiveText(plan.archive))
  if (plan.hasMigrations) parts.push('migrations')
  if (plan.hasLargeTransactions) parts.push('large transactions')
  if (plan.hasThreads) parts.push('threads')
  if (plan.prefersShortWrites) parts.push('short writes')
  if (plan.storage !== 'replay') parts.push(`a checkpoint at ${plan.checkpointFrames} frames`)
  return parts.join('; ')
}

function archiveText({ keepMs, hasLittleMemory, skewMs }: ArchivePlan): string {
  const parts = [`an archive that keeps ${keepMs / 1000} s`]
  if (hasLittleMemory) parts.push('little memory for it')
  if (skewMs !== 0) parts.push(`one clock ${Math.abs(skewMs) / dayMs} days ${skewMs > 0 ? 'ahead' : 'behind'}`)
  return parts.join(', ')
}
