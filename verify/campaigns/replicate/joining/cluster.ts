import { membersOf, present, simpleMembership, type Membership, type NodeId } from 'synod/internal/core'
import { nameIn } from '../../../../packages/synod/src/replicate/base/names.ts'
import { keepCalling } from '../callers.ts'
import { usualCommands } from '../command-mix.ts'
import { LedgerHistory } from '../ledger-history.ts'
import type { CallingTrial } from '../trial.ts'
import type { Handle, Process, Surroundings } from './surroundings.ts'

/**
 * What the campaign knows of one cluster, from its founding on. It is identified by its founders' disks, so that a
 * second founding is recognized even if it has the same ID.
 */
export class Cluster {
  /** The names in the list of its initial members. */
  readonly founders: readonly string[]
  readonly history: LedgerHistory
  /** The newest committed membership, and the highest commit index, that any member has had. */
  membership: Membership = simpleMembership([])
  decided = -1
  /** Each ID that any of its memberships has had, even an uncommitted one. */
  readonly ids: Set<NodeId> = new Set()
  /** The computer on whose disk each ID has voted. */
  readonly voterDisks: Map<NodeId, string> = new Map()
  /** The names that an operator has last added as non-voting members. */
  readonly nonVoting: Set<string> = new Set()
  /** The names whose removal was acknowledged, until an operator tries to add them again. */
  readonly removed: Set<string> = new Set()
  /** One for each name. */
  readonly callers: Promise<void>[] = []
  /** The latest process of each name. */
  private readonly processes = new Map<string, Process>()
  private readonly deployment: Surroundings

  constructor(deployment: Surroundings, founders: readonly string[]) {
    this.founders = founders
    this.deployment = deployment
    this.history = new LedgerHistory(deployment.parts.checks)
  }

  /** The member with this name, unless it is on its way out. */
  idOf(name: string): NodeId | undefined {
    const { voters, learners } = this.membership
    return [...voters, ...learners].find((id) => nameIn(id) === name)
  }

  has(id: NodeId | undefined): boolean {
    return id !== undefined && membersOf(this.membership).includes(id)
  }

  handleOf(name: string): Handle {
    return present(this.processes.get(name)?.handle, 'a process of this name has taken part')
  }

  anyHandle(): Handle {
    const names = [...this.processes.keys()]
    return this.handleOf(names[this.deployment.choose(names.length)] ?? '')
  }

  /** Makes calls on this process from now on, until `signal` is aborted. */
  callOn(process: Process, signal: AbortSignal): void {
    const { name } = process.computer
    const hasCaller = this.processes.has(name)
    this.processes.set(name, process)
    if (hasCaller) return

    const caller = keepCalling(this.callingTrial(), name, signal)
    this.callers.push(caller.catch((error: unknown) => this.deployment.fail(error)))
  }

  callingTrial(): CallingTrial {
    const { deployment, processes, history } = this
    return {
      plan: { storage: 'collections', commands: usualCommands, hasSlowCommands: false },
      history,
      checks: deployment.parts.checks,
      replicas: {
        get members() {
          return [...processes.keys()]
        },
        choose: (alternatives) => deployment.choose(alternatives),
        sleep: async (milliseconds) => deployment.sleep(milliseconds),
        replica: (name) => this.handleOf(name),
      },
    }
  }
}

/** Whether the voters that `count` are a majority. During joint consensus, they must be one of both sets of voters. */
export function isQuorum({ voters, outgoing }: Membership, counts: (voter: NodeId) => boolean): boolean {
  const isMajorityOf = (ids: readonly NodeId[]): boolean => 2 * ids.filter(counts).length > ids.length
  return isMajorityOf(voters) && (outgoing.length === 0 || isMajorityOf(outgoing))
}
