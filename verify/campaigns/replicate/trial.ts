import { Rejected, Unknown } from 'synod/internal/core'
import type { SimulatedReplicas } from '../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import type { Backups } from './backups.ts'
import type { Builds } from './builds.ts'
import type { Checks } from './checks.ts'
import type { Entry } from './ledger-commands.ts'
import type { LedgerHistory } from './ledger-history.ts'
import type { Plan } from './plan.ts'

export type Replicas = SimulatedReplicas<unknown, unknown, unknown, unknown, Entry>

/** What an operator can do with a cluster, whatever it replicates. */
export interface AnyReplicas extends Pick<Replicas, 'members' | 'choose' | 'sleep' | 'crash' | 'start' | 'isolate'> {
  replica(member: string): Pick<ReturnType<Replicas['replica']>, 'leads' | 'transferLeadership' | 'close'>
}

/** One seed's run. Its operator, callers and observers share this object. */
export interface Trial {
  readonly plan: Plan
  readonly replicas: Replicas
  readonly backups: Backups
  readonly builds: Builds
  readonly history: LedgerHistory
  readonly checks: Checks
  /** Adds a line to the timeline, and counts it as a fault. */
  readonly noteFault: (member: string, what: string) => void
}

/** The part of a trial that its callers need. */
export interface CallingTrial {
  readonly plan: Pick<Plan, 'storage' | 'commands' | 'hasSlowCommands'>
  readonly replicas: Pick<Replicas, 'members' | 'choose' | 'sleep'> & {
    replica(member: string): Pick<ReturnType<Replicas['replica']>, 'calls'>
  }
  readonly history: LedgerHistory
  readonly checks: Pick<Checks, 'demand' | 'count'>
}

/** Waits for a random time. */
export async function pause(
  { replicas }: { replicas: Pick<Replicas, 'choose' | 'sleep'> },
  millisecondsMax: number,
): Promise<void> {
  await replicas.sleep(1 + replicas.choose(millisecondsMax))
}

/** For `catch`, where a fault may make a call fail. Rethrows all errors but `Rejected` and `Unknown`. */
export function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof Rejected || error instanceof Unknown)) throw error
  return undefined
}
