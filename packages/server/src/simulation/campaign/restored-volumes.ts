import { setTimeout as sleep } from 'node:timers/promises'
import { Compacted } from '@synod/client'
import type { Client } from '@synod/client'
import { chance, pick } from 'synod/internal/simulator'
import { checkEveryMember } from './links.ts'
import { isFailure, violation } from './trial.ts'
import type { Trial } from './trial.ts'

/**
 * Longer than a member takes to save its peers' watermarks: its record of how far each peer's data has come, by which
 * it later notices that a peer's volume has gone back in time.
 */
const watermarksSavedMs = 6500
/** How long the cluster may take to accept a write. It is enough for two starts of the slowest state machine. */
const recoveryMs = 90_000
/** How long a client may take to reconnect, and to renew its lease. */
const noticeMs = 30_000

const clusterContinues = 'a cluster continues from restored volumes'
const clientsNotice = 'clients notice that volumes were restored'

/**
 * Copies the members' volumes at different times, and later restores a majority of them or all, with
 * `--accept-reverted-majority`. There must be no other faults.
 */
export async function checkRestoredVolumes(trial: Trial): Promise<void> {
  const { world } = trial
  await using client = trial.connect()
  await putUntilAcknowledged(trial, client, 'volumes/kept')
  const lease = await client.lease(60)

  // `volumes/kept` is in every copy, and `volumes/lost` in none.
  const restoreCopies = await copyVolumes(trial, client)
  const lostRevision = await putUntilAcknowledged(trial, client, 'volumes/lost')
  const watched = client.watch('volumes/never', { from: lostRevision + 1 }).next()
  const watchEnd = watched.catch((error: unknown) => error)

  // Stop all members, put the copies back, and start the members again.
  const restarts = world.members.map((name) => world.inject('crash', name))
  for (const restore of restoreCopies) restore()
  world.acceptRevertedMajority()
  for (const restart of restarts) restart()

  // The first client stays idle, so that its watch and its lease have to notice the recovery by themselves.
  await using newClient = trial.connect()
  trial.markInForce(clusterContinues)
  const revision = await putUntilAcknowledged(trial, newClient, 'volumes/new')
  await checkEveryMember(trial)
  if ((await newClient.get('volumes/kept')) === undefined)
    throw violation(clusterContinues, 'a write from before the oldest copy is gone')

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

/**
 * Copies the volumes of all members but one, and in most seeds that one's too, some time later. Returns the functions
 * that put the copies back. The earlier copies are a majority, and are old enough for a peer to notice their return.
 */
async function copyVolumes(trial: Trial, client: Client): Promise<(() => void)[]> {
  const { world } = trial
  const draws = world.site.draws.for('restored volumes')
  const newest = pick(draws, world.members)

  const restoreCopies: (() => void)[] = []
  for (const name of world.members.filter((other) => other !== newest)) {
    restoreCopies.push(world.machine(name).storage.copy())
    await putUntilAcknowledged(trial, client, 'volumes/between')
    await sleep(pick(draws, [0, 300, 2000]))
  }

  await sleep(watermarksSavedMs)
  if (chance(draws, 0.7)) restoreCopies.push(world.machine(newest).storage.copy())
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
