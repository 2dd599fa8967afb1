import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '@synod/client/internal/cluster'
import { choose, type RandomState } from 'synod/internal/core'
import { chance, pick } from 'synod/internal/simulator'
import { rpc } from '../../../packages/server/src/proto/codec.ts'
import { faultKinds } from '../../../packages/server/src/simulation/faults.ts'
import { installed } from '../../../packages/server/src/simulation/member-log.ts'
import { watchedPrefix, type WatchContext } from './checked-position.ts'
import { FailingOverWatch } from './failing-over-watch.ts'
import { settleMs } from './health.ts'
import { checkEveryMember } from './links.ts'
import { ResumingWatch, type Metadata } from './resuming-watch.ts'
import { isFailure, root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of the campaign `server`: watches resume at a member that has not reached their revisions, and stay there
// while it catches up. Random faults rarely bring that about, because clients avoid a member that lags, and because a
// member needs a snapshot only once it is thousands of entries behind.
//
// In each _round_, one follower falls behind and then recovers. A round consists of _steps_. In each step a client
// writes once, some watches read their responses or move to another member, and the history may be compacted. Most of
// the watches use gRPC directly (`ResumingWatch`), and one uses Synod's client (`FailingOverWatch`).

/** A follower that has missed up to 8 entries then gets them from the log. From about 10 on, it needs a snapshot. */
const frequentSnapshots = { snapshotEntries: 2, keptEntries: 8 }

const watchCount = 10
/** The number of steps after the follower's fault has ended, in which it restarts or catches up. */
const recoverySteps = 4
/** A partition lasts this much longer than its steps. In that time, members drop their connections and their leader. */
const disconnectMs = 4000

const unwatchedKey = Buffer.from('unwatched')
const watchedKey = Buffer.from(`${watchedPrefix}a`)
const keys = [watchedKey, Buffer.from(`${watchedPrefix}b`), unwatchedKey]

/** How a follower falls behind. */
interface Round {
  /** `partition` and `slow-network` affect only the links between members, so the watches still reach the follower. */
  readonly fault: 'partition' | 'slow-network' | 'crash' | 'power-failure'
  /** The number of steps for which the fault lasts. */
  readonly faultSteps: number
  /**
   * Whether the steps begin only once the members have dropped their connections. Otherwise the follower still has a
   * leader at first, so that it accepts Synod's client, and TCP may later deliver all the entries that it has missed.
   */
  readonly disconnectsFirst?: boolean
  readonly compacts: boolean
}

/** Every run has followers that catch up from a snapshot, others that do so from the log, and one that restarts. */
function drawRounds(random: RandomState): Round[] {
  const restart = pick(random, ['crash', 'power-failure'] as const)
  return [
    // A compaction ends most of the watches that wait for the follower, so some rounds have none.
    { fault: 'partition', faultSteps: 12, disconnectsFirst: true, compacts: false },
    { fault: 'partition', faultSteps: 12, disconnectsFirst: true, compacts: chance(random, 0.5) },
    { fault: 'partition', faultSteps: 12, compacts: false },
    { fault: pick(random, ['partition', 'slow-network']), faultSteps: 6, compacts: true },
    { fault: restart, faultSteps: pick(random, [4, 12]), compacts: chance(random, 0.5) },
  ]
}

/** The cluster must have no other faults. Its members take frequent snapshots from then on. */
export async function checkResumedWatches(trial: Trial): Promise<void> {
  const { world } = trial
  // The earlier history would only make the snapshots large.
  await world.compact()
  world.reconfigure(frequentSnapshots)
  for (const name of world.members) world.inject('crash', name, { duration: 100 })
  await checkEveryMember(trial)

  const admin = trial.connectAdmin()
  const metadata = await logIn(trial, admin)
  const { header } = await admin.ask(...rpc('/etcdserverpb.KV/Range', { key: unwatchedKey }))
  admin.close()

  const random = world.site.draws.for('resumed watches')
  const context: WatchContext = { trial, compactedMax: header.revision }
  const workload = new Workload(context, metadata, random, header.revision)
  for (const round of drawRounds(random)) await workload.play(round)
  await workload.close()
}

/** Returns the metadata with which root may watch. */
async function logIn(trial: Trial, admin: Cluster): Promise<Metadata> {
  if (!trial.hasUsers) return {}

  const { token } = await admin.ask(...rpc('/etcdserverpb.Auth/Authenticate', root))
  return { token }
}

/** The watches, and the writes and compactions that they must follow. */
class Workload {
  private readonly context: WatchContext
  private readonly random: RandomState
  private readonly watches: readonly ResumingWatch[]
  private readonly clientWatch: FailingOverWatch
  /** The revision of the last acknowledged write. */
  private revision: number

  constructor(context: WatchContext, metadata: Metadata, random: RandomState, revision: number) {
    this.context = context
    this.random = random
    this.revision = revision

    const openWatch = (): ResumingWatch => new ResumingWatch(context, metadata, this.anyMember(), revision + 1)
    this.watches = Array.from({ length: watchCount }, openWatch)
    this.clientWatch = new FailingOverWatch(context, revision + 1)
  }

  private anyMember(): string {
    return pick(this.random, this.context.trial.world.members)
  }

  async play(round: Round): Promise<void> {
    const { faultSteps, compacts } = round
    const { random, watches } = this
    const { trial } = this.context
    const { world } = trial
    const leader = await world.leader()
    const followers = world.members.filter((name) => name !== leader)
    const follower = pick(random, followers)
    const installsBefore = snapshotsInstalledBy(trial, follower)

    // Each watch begins at the leader, and so gets ahead of the follower before it moves there. Half of them move in the
    // last steps, which is close to the end of a snapshot that the follower gets.
    for (const watch of watches) watch.resumeAt(leader)
    const stepCount = faultSteps + recoverySteps
    const drawMoveStep = (amongLast: number): number => stepCount - 1 - choose(random, amongLast)
    const moveSteps = watches.map((_, i) => drawMoveStep(i % 2 === 0 ? stepCount : recoverySteps + 2))

    // The writer knows only the leader, so that it loses no time at the follower.
    const writer = trial.connectAdmin(leader)
    const endFault = await beginFault(trial, round, follower)
    let stopDriving: (() => void) | undefined
    for (let step = 0; step < stepCount; step++) {
      // Synod's client first sees two writes, and so gets ahead of the follower too.
      if (step === 2) stopDriving = this.clientWatch.driveTo(follower)
      if (step === faultSteps) {
        stopDriving?.()
        await endFault()
      }

      await this.write(writer)
      if (compacts && chance(random, 0.3)) await this.compact(writer)
      await think(100)

      for (const [i, watch] of watches.entries()) {
        // A watch that does not read every time resumes a few revisions in the past.
        if (chance(random, 0.6)) watch.read()

        if (step === moveSteps[i]) watch.resumeAt(follower)
        else if (chance(random, 0.03)) watch.resumeAt(this.anyMember())
      }
    }

    await checkEveryMember(trial)
    await this.checkAllCatchUp(writer)
    writer.close()

    if (snapshotsInstalledBy(trial, follower) > installsBefore) trial.count('snapshots installed under resumed watches')
  }

  /** Puts or deletes up to three keys in one revision. */
  private async write(writer: Cluster): Promise<void> {
    const { random } = this
    const value = Buffer.from(String(this.revision))
    const chosenKeys = keys.filter(() => chance(random, 0.8))
    const success = chosenKeys.map((key) =>
      chance(random, 0.7) ? { requestPut: { key, value } } : { requestDeleteRange: { key } },
    )

    const response = await writer.change(...rpc('/etcdserverpb.KV/Txn', { success })).catch(ignoreFailure)
    this.revision = response?.header.revision ?? this.revision
  }

  /** Compacts the history at or just after the revision that some watch needs next, and lets that watch resume. */
  private async compact(writer: Cluster): Promise<void> {
    const { context, random } = this
    const watch = pick(random, this.watches)
    const revision = Math.min(watch.position.nextRevision + choose(random, 2), this.revision)

    context.compactedMax = Math.max(context.compactedMax, revision)
    // The request fails if the history is already compacted that far.
    await writer.change(...rpc('/etcdserverpb.KV/Compact', { revision })).catch(ignoreFailure)
    watch.reopen()
  }

  /** All members have caught up, so each watch must deliver one more write, without being moved. */
  private async checkAllCatchUp(writer: Cluster): Promise<void> {
    const { trial } = this.context
    const response = await writer.change(...rpc('/etcdserverpb.KV/Put', { key: watchedKey })).catch(ignoreFailure)
    if (response === undefined) return
    this.revision = response.header.revision

    const positions = [...this.watches, this.clientWatch].map(({ position }) => position)
    const deadline = trial.now + settleMs
    for (;;) {
      for (const watch of this.watches) watch.read()
      const late = positions.find(({ nextRevision }) => nextRevision <= this.revision)
      if (late === undefined) return

      if (trial.now > deadline)
        throw violation("a client's watch makes progress", `${late.description} has not reached ${this.revision}`)
      await sleep(200)
    }
  }

  async close(): Promise<void> {
    for (const watch of this.watches) watch.close()
    await this.clientWatch.close()
  }
}

/** Returns the function that ends the fault. */
async function beginFault({ world }: Trial, round: Round, follower: string): Promise<() => Promise<void>> {
  const { fault, disconnectsFirst = false } = round
  const peers = world.members.filter((name) => name !== follower)
  const affectsLinks = faultKinds[fault].affects === 'links'
  const repairs = affectsLinks
    ? peers.map((peer) => world.inject(fault, follower, { peer }))
    : [world.inject(fault, follower)]
  if (disconnectsFirst) await sleep(disconnectMs)

  return async () => {
    if (fault === 'partition' && !disconnectsFirst) await sleep(disconnectMs)
    for (const repair of repairs) repair()
  }
}

function snapshotsInstalledBy({ world }: Trial, member: string): number {
  const { entries } = world.site.timeline
  return entries.filter((entry) => entry.source === member && 'text' in entry && entry.text === installed).length
}

/** Other checks demand that calls succeed. Here a call that fails only means one change less. */
function ignoreFailure(error: unknown): undefined {
  if (!isFailure(error)) throw error
}
