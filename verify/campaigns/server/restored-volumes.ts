import { setTimeout as sleep } from 'node:timers/promises'
import { Compacted } from '@synod/client'
import type { Client } from '@synod/client'
import { chance, pick } from 'synod/internal/simulator'
import { checkEveryMember } from './links.ts'
import { isFailure, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of the campaign `server`. An operator may restore the members' disks ("volumes") from copies that were
// taken at different times. If a majority goes back in time like that, acknowledged writes are lost, so the members
// normally refuse to go on. With `--accept-reverted-majority` they recover, and clients must be told that the history
// has changed.
//
// `trial` is the run of one seed. `trial.markInForce` asserts nothing: it only records that a guarantee was tested.

/**
 * A member notices that a peer's volume has gone back in time by its "watermarks": its record of how far each peer's
 * data had come. It saves them only now and then, but always within this time.
 */
const watermarksSavedMs = 6500
/** A member that starts this late has missed the wait of an unnamed consent. */
const lateStartMs = 20_000
/** How long the cluster may take to accept a write. Even the slowest simulated member can start twice in this time. */
const recoveryMs = 90_000
/** How long a client may take to reconnect, and to renew its lease. */
const noticeMs = 30_000

const clusterContinues = 'a cluster continues from restored volumes'
const clientsNotice = 'clients notice that volumes were restored'

/** Copies the members' volumes, and later restores a majority of them or all. The cluster must have no other faults. */
export async function checkRestoredVolumes(trial: Trial): Promise<void> {
  const { world } = trial
  await using client = trial.connect()
  await putUntilAcknowledged(trial, client, 'volumes/kept')
  const lease = await client.lease(60)

  // `volumes/kept` is in every copy, and `volumes/lost` in none.
  const restoreCopies = await copyVolumes(trial, client)
  const lostRevision = await putUntilAcknowledged(trial, client, 'volumes/lost')

  // Open a watch on a key that never changes, so that only an error can end it.
  const firstChange = client.watch('volumes/never', { from: lostRevision + 1 }).next()
  const watchEnd = firstChange.catch((error: unknown) => error)

  // Stop all members, put the copies back, and start the members again.
  const restarts = world.members.map((name) => world.inject('crash', name))
  for (const restore of restoreCopies) restore()
  await startConsenting(trial, restarts)

  // The cluster must work again. A new client checks that, while the first one stays idle: its watch and its lease have
  // to notice the recovery by themselves.
  await using newClient = trial.connect()
  trial.markInForce(clusterContinues)
  const revision = await putUntilAcknowledged(trial, newClient, 'volumes/new')
  await checkEveryMember(trial)
  if ((await newClient.get('volumes/kept')) === undefined)
    throw violation(clusterContinues, 'a write from before the oldest copy is gone')

  // Clients must notice the recovery. Revisions jump ahead, so that none of the lost ones gets a second meaning. The
  // first client's lease is reported as lost, and its watch fails as compacted.
  trial.markInForce(clientsNotice)
  if (revision <= lostRevision) throw violation(clientsNotice, `revision ${revision} was used twice`)

  const deadline = trial.now + noticeMs
  while (!lease.signal.aborted) {
    if (trial.now > deadline) throw violation(clientsNotice, 'the holder of a lease was not told')
    await sleep(500)
  }

  const outcome = await Promise.race([watchEnd, sleep(noticeMs)])
  if (!(outcome instanceof Compacted)) throw violation(clientsNotice, 'a watch did not fail as Compacted')
  trial.count('recoveries from restored volumes')
}

/** Starts the members with `--accept-reverted-majority`. If that names the restore, one of them starts late. */
async function startConsenting({ world }: Trial, restarts: readonly (() => void)[]): Promise<void> {
  const draws = world.site.draws.for('consent')
  const isNamed = chance(draws, 0.5)
  const lateRestart = isNamed ? pick(draws, restarts) : undefined

  world.acceptRevertedMajority(isNamed ? '2027-01-01' : undefined)
  for (const restart of restarts) if (restart !== lateRestart) restart()
  if (lateRestart === undefined) return

  await sleep(lateStartMs)
  lateRestart()
}

/** Copies volumes at different times, with writes in between. Returns the functions that put the copies back. */
async function copyVolumes(trial: Trial, client: Client): Promise<(() => void)[]> {
  const { world } = trial
  const draws = world.site.draws.for('restored volumes')
  const lastMember = pick(draws, world.members)

  // Copy all members but one, which is a majority.
  const restoreCopies: (() => void)[] = []
  for (const name of world.members.filter((other) => other !== lastMember)) {
    restoreCopies.push(world.machine(name).storage.copy())
    await putUntilAcknowledged(trial, client, 'volumes/between')
    await sleep(pick(draws, [0, 300, 2000]))
  }

  // Wait until the last member has saved watermarks that are newer than those copies, so that it will notice when they
  // come back. In most seeds, its own volume is then copied too. Otherwise it keeps its current data.
  await sleep(watermarksSavedMs)
  if (chance(draws, 0.7)) restoreCopies.push(world.machine(lastMember).storage.copy())
  return restoreCopies
}

/** Repeats a put until it is acknowledged, and returns its revision. */
async function putUntilAcknowledged(trial: Trial, client: Client, key: string): Promise<number> {
  const deadline = trial.now + recoveryMs
  while (trial.now < deadline) {
    try {
      const { revision } = await client.put(key, 'value')
      return revision
    } catch (error) {
      if (!isFailure(error)) throw error
    }
    await sleep(200)
  }
  throw violation(clusterContinues, `no member has accepted ${key}`)
}
