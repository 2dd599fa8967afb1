import {
  assert,
  type Codec,
  type LogEngine,
  type MembershipChange,
  type NodeId,
  type RandomState,
} from '../../../core/index.ts'
import { defaultMemberOptions, type EngineEnvironment, type MemberOptions } from '../../../member/index.ts'
import { chance, Draws, pick, type Restore, type RestoreContext } from '../../../simulator/index.ts'
import type { EngineParts } from '../../../testing/index.ts'
import { optionsForAdminOperations } from '../store/member-settings.ts'
import type { StoreSettings } from '../tested-engine.ts'
import { entriesPerSnapshot, loseSnapshots } from './lost-snapshots.ts'
import { restoreOlderCopies } from './older-copies.ts'
import { RestoredCluster } from './restored-cluster.ts'

/** An engine that can recover from a reverted majority. */
interface RecoveringEngine<Message, Durable> {
  /** Draws the settings of the engine and its members, as for a plan. */
  drawSettings(stream: RandomState, nodes: readonly NodeId[]): StoreSettings
  readonly codec: Codec<Message, Durable>
  create(env: EngineEnvironment<Message, Durable>, settings: StoreSettings): LogEngine<unknown, Message, Durable>
}

/** Runs the restore that ends a plan, on a new cluster with settings of its own. */
export function runRestore<Message, Durable>(
  engine: RecoveringEngine<Message, Durable>,
  context: RestoreContext,
): void {
  const { restore, seed, checks } = context
  const stream = new Draws(seed).for('restore')

  const voterCount = pick(stream, [3, 3, 4, 5]) + (restore.change === 'removal' ? 1 : 0)
  const nodes = ['a', 'b', 'c', 'd', 'e', 'f'].slice(0, voterCount)
  const settings = engine.drawSettings(stream, nodes)
  const options = memberOptionsFor(restore, settings.member)
  const parts: EngineParts<Message, Durable> = { codec: engine.codec, engine: (env) => engine.create(env, settings) }
  const cluster = new RestoredCluster(nodes, parts, options, context)
  if (chance(new Draws(seed).for('consent'), 0.5)) cluster.restoreName = '2027-01-01'

  cluster.startAll()
  cluster.write(pick(stream, [1, 5, 30]))
  if (restore.change === 'replacement') addVoter(cluster, 'n1')
  if (restore.change !== 'none') removeVoter(cluster, pick(stream, nodes))
  cluster.run(cluster.electionTimeout)

  if (restore.loss === 'copies') restoreOlderCopies(cluster, stream, checks)
  else loseSnapshots(cluster, stream, checks)
}

function memberOptionsFor({ loss }: Restore, drawn: Partial<MemberOptions>): Partial<MemberOptions> {
  const { proposals, snapshots } = { ...defaultMemberOptions, ...drawn }
  return {
    ...drawn,
    ...optionsForAdminOperations(drawn),
    // A leader that is cut off then fills several slots with proposals that are never decided.
    proposals: { ...proposals, undecided: 8 },
    snapshots: loss === 'snapshots' ? { ...snapshots, entries: entriesPerSnapshot } : snapshots,
  }
}

function addVoter<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId): void {
  changeMembership(cluster, { type: 'addVoter', id, contact: '' })
  cluster.add(id)
  cluster.start(id)
  awaitVoters(cluster, [...cluster.voters, id])
}

/** Removes a voter, and then stops its machine for good. */
function removeVoter<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId): void {
  changeMembership(cluster, { type: 'remove', id })
  const remaining = cluster.voters.filter((other) => other !== id)
  awaitVoters(cluster, remaining)

  cluster.kill(id)
  cluster.write(1)
}

function changeMembership<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  change: MembershipChange,
): void {
  // A change is refused until the members have reported their health.
  cluster.run(2 * cluster.electionTimeout)
  const outcome = cluster.change(cluster.awaitLeader(), change)
  assert(outcome !== undefined && 'membership' in outcome, 'a healthy cluster changes its membership')
}

function awaitVoters<Message, Durable>(cluster: RestoredCluster<Message, Durable>, voters: readonly NodeId[]): void {
  cluster.voters = voters
  const isComplete = cluster.eventually(() => cluster.isHealthy)
  assert(isComplete, 'a healthy cluster completes a change of its voters')
}
