import { withResolvers } from 'synod/internal/platform'
import { changeLeader } from '../../operator.ts'
import { outlastTimeouts } from '../../outages.ts'
import { areAmple } from '../../timeouts.ts'
import { pause } from '../../trial.ts'
import { chooseFrom } from '../caller.ts'
import { checkHistory } from '../history.ts'
import { ampleTimeLimit } from '../limits.ts'
import { createTables, finalStates, restart } from '../scenario.ts'
import type { LibsqlTrial } from '../trial.ts'
import { callOnce, mixOf } from '../workload.ts'
import { Balancer } from './balancer.ts'
import { Bursts } from './bursts.ts'
import { StreamClient, type ClientParts, type Habits } from './client.ts'
import { Commits } from './commits.ts'
import { createDumpTables, downloadDump } from './dumps.ts'
import { writeInFirstVersion } from './first-version.ts'
import type { UrlPlan } from './plan.ts'
import { checkReadsBesideWriters } from './reads-beside-writers.ts'
import { createUrlTables } from './statements.ts'

const faultRounds = 3
const healthyMs = 2000
/** On a healthy cluster, each phase lasts for this many messages, or at most for that long. */
const messagesPerPhase = { withFaults: 100, withoutFaults: 70 }
const phaseMsMax = 10_000
/** How long the messages in progress may take once the load has ended. Each client may have to wait for all others. */
const lastMessagesMsMax = 60_000

/** Clients use the URL during faults, and then without any. All that they were told is finally compared with the ledger. */
export async function playUrlScenario(trial: LibsqlTrial, plan: UrlPlan): Promise<void> {
  // Nobody awaits a late copy of a message, or a tunnel's listeners.
  const failure = withResolvers<never>()
  await Promise.race([failure.promise, play(trial, plan, failure.reject)])
}

async function play(trial: LibsqlTrial, plan: UrlPlan, fail: (error: unknown) => void): Promise<void> {
  const { replicas, checks, calls } = trial
  const commits = new Commits(trial)
  const partsFor = ({ hasFaults }: { hasFaults: boolean }): ClientParts => {
    return { trial, plan, commits, balancer: new Balancer({ trial, plan, hasFaults, fail }) }
  }

  await createTables(trial, [...createUrlTables(plan), ...(plan.hasDumps ? createDumpTables : [])])
  await underLoad(partsFor({ hasFaults: true }), plan.isClusterHealthy ? untilEnoughMessages : playFaults)

  // Under short limits, even a healthy cluster gives up on calls.
  const { timeouts, timeLimits } = trial.plan.limits
  if (areAmple(timeouts) && timeLimits.contended >= ampleTimeLimit) {
    // The members that were restarted last must catch up, and the leader must remove the tickets of their predecessors.
    await replicas.heal()
    await replicas.sleep(2 * ampleTimeLimit)
    await checkReadsBesideWriters(trial, plan, fail)
    await underLoad(partsFor({ hasFaults: false }), plan.isClusterHealthy ? untilEnoughMessages : waitBriefly)
  }

  const states = await finalStates(trial)
  commits.check(states[0]?.ledger ?? [])
  checkHistory(checks, calls, states)
}

/** Runs the plan's callers for as long as `work` runs. Resolves once all their messages have ended. */
async function underLoad(parts: ClientParts, work: (parts: ClientParts) => Promise<void>): Promise<void> {
  const { trial, plan, balancer } = parts
  const { replicas, checks } = trial
  const load = new AbortController()
  let running = 0

  const keepRunning = async (activity: () => Promise<void>, pauseMsMax: number): Promise<void> => {
    running++
    while (!load.signal.aborted) {
      await activity()
      await pause(trial, pauseMsMax)
    }
    running--
  }

  const startClients = (count: number, habits: Habits): Promise<void>[] =>
    Array.from({ length: count }, async () => keepRunning(async () => new StreamClient(parts, habits).run(), 20))

  const embeddedMix = mixOf(trial.plan.load.weights)
  const callEmbedded = async (): Promise<void> => {
    const member = chooseFrom(replicas, replicas.members)
    await callOnce(trial.callerOf(member), trial.newId(member), embeddedMix)
  }

  const downloadFrom = async (member: string): Promise<void> => {
    const server = balancer.serverOf(member)
    if (server !== undefined) await balancer.downloadSlowly(server)
  }
  const downloaders = plan.isMemoryScarce ? replicas.members : []

  const workAndStop = async (): Promise<void> => {
    await work(parts)
    load.abort()

    const isIdle = (): boolean => running === 0 && balancer.isIdle
    for (let waited = 0; !isIdle() && waited < lastMessagesMsMax; waited += 50) await replicas.sleep(50)
    checks.demand('every message ends after the faults', isIdle(), () => `${running} callers are still waiting`)
  }

  const bursts = new Bursts(trial, plan.crowd.count)
  await Promise.all([
    workAndStop(),
    ...startClients(plan.clients.count, { mixes: plan.clients.mixes }),
    ...startClients(plan.crowd.count, { mixes: plan.crowd.mixes, nextBurst: async () => bursts.next() }),
    ...downloaders.map(async (member) => keepRunning(async () => downloadFrom(member), 60)),
    plan.hasEmbeddedCaller && keepRunning(callEmbedded, 200),
    plan.hasDumps && keepRunning(async () => downloadDump(parts), 400),
    plan.hasFirstVersion && keepRunning(async () => writeInFirstVersion(parts), 100),
    plan.hasFirstVersion && keepRunning(async () => writeInFirstVersion(parts), 100),
  ])
  balancer.close()
}

async function waitBriefly({ trial }: ClientParts): Promise<void> {
  await trial.replicas.sleep(healthyMs)
}

/** A count instead of a time, because one abandoned transaction makes all clients wait for its time limit. */
async function untilEnoughMessages({ trial, balancer }: ClientParts): Promise<void> {
  const { replicas } = trial
  const deadline = replicas.now + phaseMsMax
  const messages = balancer.hasFaults ? messagesPerPhase.withFaults : messagesPerPhase.withoutFaults

  while (balancer.received < messages && replicas.now < deadline) await replicas.sleep(50)
}

/** The balancer adds the crashes. */
async function playFaults({ trial }: ClientParts): Promise<void> {
  const { replicas, aimedFaults } = trial
  const { timeouts } = trial.plan.limits
  const operation = new AbortController()

  aimedFaults.begin()
  await Promise.all([
    operate(trial).then(() => operation.abort()),
    !areAmple(timeouts) && outlastTimeouts(trial, timeouts, operation.signal),
  ])

  await aimedFaults.end()
  await replicas.heal()
}

/** Cuts links, moves the leader, and restarts members. */
async function operate(trial: LibsqlTrial): Promise<void> {
  const { replicas, aimedFaults } = trial

  for (let round = 0; round < faultRounds; round++) {
    await pause(trial, 1000)
    aimedFaults.mayStrike(chooseFrom(replicas, replicas.members), 2)
    await pause(trial, 1000)

    const choice = replicas.choose(4)
    if (choice < 2) await changeLeader(trial)
    if (choice === 2) await restart(trial, chooseFrom(replicas, replicas.members))
  }
}
