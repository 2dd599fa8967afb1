import type { AssemblyParts } from '../assembly/index.ts'
import type { EngineName } from '../assembly/names/index.ts'
import type { Logger } from '../core/index.ts'
import type { MachineCode, MachineContext, SystemLimits, VerifyBatch } from '../machine/index.ts'
import type { MemberDescription } from '../member/index.ts'
import type { Perform } from './leader/effects.ts'
import type { MemberHost } from './member-host.ts'

/**
 * What a process or a simulation gives to a replica. Fields such as `perform` and `holdUpgrade` are the user's options
 * of the same name, which `ReplicateOptions` describes.
 */
export interface ReplicaParts extends Omit<
  AssemblyParts<unknown, unknown, MachineContext>,
  'engine' | 'machine' | 'hooks'
> {
  readonly engine: EngineName
  /** The user's state machine. */
  readonly code: MachineCode
  /** The data directory, and a function that records in it which kind of machine it holds. A simulation has neither. */
  readonly directory?: string | undefined
  readonly markKind?: (kind: string) => void
  /** Whether `restoreFromBackup` has created the directory. */
  readonly isRestored?: boolean
  /** The name and the addresses that the member publishes to its peers. */
  readonly description: Omit<MemberDescription, 'features'>
  readonly host: MemberHost
  readonly perform?: Perform<never> | undefined
  readonly concurrentEffects?: number | undefined
  /** If true, the caller loads the saved timers and keys, by calling `machine.loadMore` until that returns false. */
  readonly loadsInSteps?: boolean
  /** Checks the signature on a PBFT client's batch of commands. `simulateReplicas` has no clients, and omits it. */
  readonly verifyBatch?: VerifyBatch
  readonly effectTimeout?: number | undefined
  readonly keyRetention?: number | undefined
  readonly holdUpgrade?: boolean | undefined
  /** Replaces the machine's built-in limits with lower ones, which a simulation can reach. */
  readonly limits?: SystemLimits | undefined
  readonly log: Logger
  /** How long a call waits for its outcome, in milliseconds. */
  readonly timeout: number
}
