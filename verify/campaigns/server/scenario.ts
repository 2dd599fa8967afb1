import { setTimeout as sleep } from 'node:timers/promises'
import { pick } from 'synod/internal/simulator'
import { defaultFaultTypes, faultKinds } from '../../../packages/server/src/simulation/faults.ts'
import { memberConfigs } from '../../../packages/server/src/simulation/member-configs.ts'
import type { Setup } from '../../../packages/server/src/simulation/run.ts'
import type { SimulatedWorld } from '../../../packages/server/src/simulation/simulated-world.ts'
import type { Guarantee } from './guarantees.ts'
import { checkAcknowledgedChange } from './acknowledged-change.ts'
import { settleMs } from './health.ts'
import { checkLeaseIsKept } from './kept-leases.ts'
import { holdLease, Locks } from './leases.ts'
import { checkCatchUp, checkValuesCrossLinksOnce, checkEveryMember, writeLargeValues } from './links.ts'
import { checkOverload } from './overload.ts'
import { enableAuthentication, logInRepeatedly, Permissions } from './permissions.ts'
import type { Outage, Plan } from './plan.ts'
import { Registers, writeBulk, writeBurst } from './registers.ts'
import { checkRenewals } from './renewals.ts'
import { checkRestoredVolumes } from './restored-volumes.ts'
import { checkResumedWatches } from './resumed-watches.ts'
import { isFailure, Trial, violation } from './trial.ts'
import { checkManyStreams, watchAt } from './member-watches.ts'
import { ChangeWatcher } from './watches.ts'

// The scenario of the campaign `server`. Clients work through random faults, and
// then through a lasting outage of one member. A series of single checks follows, and at the end everything is closed.
//
// A `Plan` holds the random choices of one seed. A `Trial` is what the workloads and checks of that seed share: the
// simulated world, the ways to connect to it, and the statistics. All times are simulated.

/** How long one member's outage lasts, after the random faults. */
const outageMs = 35_000
/** The number of writes during an outage behind a firewall. Each gets a log entry of its own. */
const burstWrites = 300
/** How long connections may take to close. */
const closeMs = 3000
/** `synod start` gives up on a graceful stop after this time. */
const stopMs = 10_000
/** In the check of a graceful stop, the first member gets its signal this long into a pause of the others. */
const signalAfterMs = 100
/** How long those other members are paused. */
const pauseMs = 300

/**
 * Sets up one seed. The run fills in two statistics for the caller. `counts` says how often each check was made.
 * `inForce` gets the guarantees that were really put to the test, so that a bug would have broken them.
 */
export function campaignSetup(plan: Plan, counts: Map<string, number>, inForce: Set<Guarantee> = new Set()): Setup {
  const { members, engine, hasUsers, randomFaultsMs, bottlenecks } = plan
  return {
    configs: memberConfigs(members, engine).map((config, i) =>
      Object.assign(config, plan.limits, { leaderPriority: plan.leaderPriorities?.[i] ?? 0 }),
    ),
    faults: randomFaultsMs > 0 ? [...defaultFaultTypes, ...(plan.extraFaults ?? [])] : [],
    bottlenecks,
    timeLimit: 540_000,
    prepare: async (world) => prepare(new Trial(world, hasUsers, counts, inForce), plan),
    scenario: async (world) => play(new Trial(world, hasUsers, counts, inForce), plan),
  }
}

/** The steps that come before the first fault. */
async function prepare(trial: Trial, { largeValueBytes, leaderPriorities }: Plan): Promise<void> {
  if (trial.hasUsers) await enableAuthentication(trial)
  await checkEveryMember(trial)
  if (largeValueBytes !== undefined) await checkValuesCrossLinksOnce(trial, largeValueBytes, leaderPriorities)
}

async function play(trial: Trial, plan: Plan): Promise<void> {
  const { randomFaultsMs, outage, largeValueBytes, restoresVolumes, overload } = plan
  const { world } = trial
  // These two workloads keep histories for phase 3: of reads and writes of single keys, and of a watch's events.
  const registers = new Registers(trial, plan.registerLoad)
  const changeWatcher = new ChangeWatcher(trial)

  // Start each workload in a simulated process of its own.
  const workloads = workloadsOf(trial, registers, changeWatcher)
  const running = Object.entries(workloads).map(async ([name, run]) => world.process(name, async () => run(name)))

  // Phase 1: random faults hit the workloads and the members. Some seeds add a burst of large values halfway through.
  await sleep(randomFaultsMs / 2)
  if (largeValueBytes !== undefined) running.push(writeLargeValues(trial, largeValueBytes))
  await sleep(randomFaultsMs / 2)
  await world.heal()
  trial.isHealed = true

  // Phase 2: after a short calm, one member has an outage. It lasts so long that the others must serve the clients
  // without that member. `settleMs` is the time that members and clients get to notice a fault, and to fail over.
  await sleep(settleMs / 2)
  await beginOutage(world, outage)
  // Behind a firewall, a follower gets new entries but cannot acknowledge them. A burst of writes then drives the
  // leader to its limit on unacknowledged appends.
  const outageOver = sleep(outageMs)
  const burst = outage.type === 'firewall' ? writeBurst(trial, burstWrites) : undefined
  await Promise.all([outageOver, burst])
  await world.heal()
  await checkEveryMember(trial)

  // Phase 3: the workloads finish, and their histories are checked.
  trial.isEnding = true
  await Promise.all(running)
  await sleep(closeMs)
  checkNothingIsOpen(trial, Object.keys(workloads))
  // A lost write would fail both of these checks. `changeWatcher` goes first, because its error names the cause.
  await changeWatcher.check()
  registers.check()
  if (plan.endsAfterOutage === true) return

  // Phase 4: the checks that each need a cluster without other faults or clients.
  await checkManyStreams(trial, await world.leader())
  await checkCatchUp(trial)
  await checkRenewals(trial)
  await checkLeaseIsKept(trial)
  await checkAcknowledgedChange(trial)
  if (overload !== undefined) await checkOverload(trial, overload)
  await checkResumedWatches(trial)
  if (restoresVolumes === true) await checkRestoredVolumes(trial)
  await stopMembers(trial)
}

function checkNothingIsOpen(trial: Trial, processes: readonly string[]): void {
  trial.markInForce('nothing is left open after close')

  for (const name of processes) {
    const open = [...trial.world.machine(name).process.handles].map(({ description }) => description)
    if (open.length > 0) throw violation('nothing is left open after close', `${name} has ${open.join(', ')}`)
  }
}

/** The function of each client process, by its host name. */
function workloadsOf(
  trial: Trial,
  registers: Registers,
  changeWatcher: ChangeWatcher,
): Record<string, (name: string) => Promise<unknown>> {
  const locks = new Locks(trial)
  const permissions = new Permissions(trial)

  return {
    'client-1': async (name) => registers.run(name),
    'client-2': async (name) => registers.run(name),
    writer: async (name) => Promise.all(trial.world.members.map(async (_, i) => writeBulk(trial, name, i))),
    // Both of these clients use watches. `follower` follows all changes through any member, and is no follower in the
    // sense of consensus. `watcher` keeps a separate watch open at each member.
    follower: async (name) => changeWatcher.run(name),
    watcher: async (name) => Promise.all(trial.world.members.map(async (member) => watchAt(trial, name, member))),
    'locker-1': async (name) => Promise.all([locks.run(name), holdLease(trial, name)]),
    'locker-2': async (name) => locks.run(name),
    ...(trial.hasUsers && {
      admin: async (name) => Promise.all([permissions.administer(name), logInRepeatedly(trial, name)]),
      guest: async (name) => permissions.intrude(name),
    }),
  }
}

async function beginOutage(world: SimulatedWorld, { type, at, sparesClients }: Outage): Promise<void> {
  const leader = await world.leader()
  const followers = world.members.filter((name) => name !== leader)
  const target = at === 'leader' ? leader : pick(world.site.draws.for('outage'), followers)

  if (faultKinds[type].affects === 'links' && sparesClients) {
    // Cut only the links to the other members, so that clients still reach the target.
    for (const peer of world.members) if (peer !== target) world.inject(type, target, { peer })
  } else {
    world.inject(type, target)
  }
}

/** Checks that all members stop in time after SIGTERM, even one that has a client's login in progress. */
async function stopMembers(trial: Trial): Promise<void> {
  const { world } = trial
  const first = pick(world.site.draws.for('stop'), world.members)
  const others = world.members.filter((name) => name !== first)
  await using client = trial.connectTo(first)

  // A new client logs in before its first call, and a login needs a quorum. With the other members paused, the login
  // for this read is therefore still waiting when the signal arrives.
  for (const name of others) world.inject('pause', name, { duration: pauseMs })
  const read = client.get('kv/a').catch((error: unknown) => {
    if (!isFailure(error)) throw error
  })
  await sleep(signalAfterMs)

  world.inject('shutdown', first)
  await read
  for (const name of others) world.inject('shutdown', name)
  await sleep(stopMs)

  trial.markInForce('a member stops within its grace period')
  const late = world.members.find((name) => world.machine(name).process.isAlive)
  if (late !== undefined) throw violation('a member stops within its grace period', `${late} is still running`)
}
