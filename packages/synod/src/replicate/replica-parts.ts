import type { AssemblyParts } from '../assembly/index.ts'
import type { EngineName } from '../assembly/names/index.ts'
import type { Logger, NodeId } from '../core/index.ts'
import type { MachineCode, MachineContext, SystemLimits, VerifyBatch } from '../machine/index.ts'
import type { MemberDescription } from '../member/index.ts'
import type { BuildArchiver } from './archive/archiver.ts'
import type { Perform } from './leader/effects.ts'
import type { MemberHost } from './base/member-host.ts'
import type { PeerConnection } from './base/peer-failures.ts'

/**
 * Everything that a process or a simulation must supply to build a `Replica`. The inherited fields are those that any
 * member needs, such as its settings and its access to the disk and the network. The replica builds the three omitted
 * ones itself.
 */
export interface ReplicaParts extends Omit<
  AssemblyParts<unknown, unknown, MachineContext>,
  'engine' | 'machine' | 'hooks'
> {
  readonly engine: EngineName
  /** The user's state machine. */
  readonly code: MachineCode
  /** The data directory. A simulation has none. */
  readonly directory?: string | undefined
  /** Records in the data directory which kind of machine it holds, such as `sqlite`. */
  readonly markKind?: (kind: string, version: number) => void
  /** Whether `restoreFromBackup` has created the directory. */
  readonly isRestored?: boolean
  /** The name and the addresses that the member publishes to its peers. */
  readonly description: Omit<MemberDescription, 'features'>
  /** The clocks, timers and random numbers. */
  readonly host: MemberHost
  readonly log: Logger
  /** Says which peers have a connection, and why the others have none. The errors of calls quote that. */
  readonly connections?: () => ReadonlyMap<NodeId, PeerConnection>
  /**
   * If true, the saved timers and idempotency keys are not loaded at once. The caller loads them by calling
   * `machine.loadMore` until that returns false.
   */
  readonly loadsInSteps?: boolean
  /** Checks the signature on a PBFT client's batch of commands. `simulateReplicas` has no clients, and omits it. */
  readonly verifyBatch?: VerifyBatch
  /** Replaces the machine's built-in limits with lower ones, which a simulation can reach. */
  readonly limits?: SystemLimits | undefined
  /** Undefined without the option `archive`. */
  readonly archive?: BuildArchiver | undefined

  // The remaining fields are the user's options of the same names.

  /** Whether `join` is `'auto'`. */
  readonly joinsAutomatically?: boolean | undefined
  /** Performs the effects that commands request. */
  readonly perform?: Perform<never> | undefined
  /** How many calls of `perform` may run at the same time. */
  readonly concurrentEffects?: number | undefined
  /** How long a call of `perform` may take, in milliseconds. */
  readonly effectTimeout?: number | undefined
  /** How long a command may take with `execution: 'leader'`, in milliseconds. */
  readonly commandTimeLimit?: number | undefined
  /** How long idempotency keys are remembered, in milliseconds. */
  readonly keyRetention?: number | undefined
  /** Keeps an upgrade of Synod reversible until the user finalizes it. */
  readonly holdUpgrade?: boolean | undefined
  /** How long a call waits for its outcome, in milliseconds. */
  readonly timeout: number
}
