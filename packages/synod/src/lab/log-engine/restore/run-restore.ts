import type { Codec, LogEngine, NodeId, RandomState } from '../../../core/index.ts'
import { defaultMemberOptions, type EngineEnvironment, type MemberOptions } from '../../../member/index.ts'
import { chance, Draws, pick, type Restore, type RestoreContext } from '../../../simulator/index.ts'
import type { EngineParts } from '../../../testing/index.ts'
import { optionsForAdminOperations } from '../store/member-settings.ts'
import type { StoreSettings } from '../tested-engine.ts'
import { damageMajority, entriesPerSnapshot } from './damaged-majority.ts'
import { forkHistory } from './forked-history.ts'
import { restoreOlderCopies } from './older-copies.ts'
import { RestoredCluster } from './restored-cluster.ts'
import { addVoter, removeVoters } from './voter-changes.ts'

/** An engine that can recover from a reverted majority. */
interface RecoveringEngine<Message, Durable> {
  /** Draws the settings of the engine and its members, as for a plan. */
  drawSettings(stream: RandomState, nodes: readonly NodeId[]): StoreSettings
  readonly codec: Codec<Message, Durable>
  create(env: EngineEnvironment<Message, Durable>, settings: StoreSettings): LogEngine<unknown, Message, Durable>
}

/** Runs one of the restores that end a plan, on a new cluster with settings of its own. */
export function runRestore<Message, Durable>(
  engine: RecoveringEngine<Message, Durable>,
  context: RestoreContext,
): void {
  const { restore, checks } = context
  const stream = new Draws(restore.seed).for('restore')

  const voterCount = pick(stream, [3, 3, 3, 3, 4, 5]) + (restore.change === 'removal' ? 1 : 0)
  const nodes = ['a', 'b', 'c', 'd', 'e', 'f'].slice(0, voterCount)
  const settings = engine.drawSettings(stream, nodes)
  const options = memberOptionsFor(restore, settings.member)
  const parts: EngineParts<Message, Durable> = { codec: engine.codec, engine: (env) => engine.create(env, settings) }
  const cluster = new RestoredCluster(nodes, parts, options, context)
  if (chance(stream, 0.6)) cluster.restoreName = '2027-01-01'

  cluster.startAll()
  cluster.write(pick(stream, [1, 5, 30]))
  if (restore.change === 'replacement') addVoter(cluster, 'n1')
  if (restore.change !== 'none') removeVoters(cluster, [pick(stream, nodes)])
  cluster.run(cluster.electionTimeout)

  const play = { copies: restoreOlderCopies, snapshots: damageMajority, fork: forkHistory }[restore.loss]
  play(cluster, stream, checks)

  checks.haltsOnlyIfForked.markInForce()
  const alarm = cluster.logs.find((line) => line.includes('has committed other entries'))
  const halted = cluster.voters.find((id) => cluster.node(id).halted?.code === 'forked')
  if (restore.loss !== 'fork' && (alarm ?? halted) !== undefined)
    checks.haltsOnlyIfForked.fail(alarm ?? `without a fork, ${cluster.describeVoters()}`)
}

function memberOptionsFor({ loss, seed }: Restore, drawn: Partial<MemberOptions>): Partial<MemberOptions> {
  const { proposals, snapshots } = { ...defaultMemberOptions, ...drawn }
  return {
    ...drawn,
    ...optionsForAdminOperations(drawn),
    // A leader that is cut off then fills several slots with proposals that are never decided.
    proposals: { ...proposals, undecided: 8 },
    // In some forks, the members do not compare their logs, so only the engines can find the conflict.
    watermarks: loss !== 'fork' || seed % 4 !== 0,
    snapshots: loss === 'snapshots' ? { ...snapshots, entries: entriesPerSnapshot } : snapshots,
  }
}
