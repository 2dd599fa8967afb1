import { join } from 'node:path'
import { awaitLeader, type ServerCommand, type ServerProcess } from '../../bench/src/cluster.ts'
import {
  paths,
  rangeRequest,
  hashKvRequest,
  readHashKv,
  readMemberList,
  readRevision,
} from '../../bench/src/etcd-api.ts'
import { currentBuild, programIn } from '../released/builds.ts'
import { Clients } from './clients.ts'
import { MembershipChanges } from './membership-changes.ts'
import { Faults } from './faults.ts'
import type { Operation, Revision, Violation } from './history.ts'
import { type Gap, Meter } from './meter.ts'
import { Observer } from './observer.ts'
import { Network } from './proxy.ts'
import { readBack } from './read-back.ts'
import { prefix } from './requests.ts'
import { ClusterMembers } from './cluster-members.ts'

/** The options of a run. */
export interface RunOptions {
  readonly minutes: number
  readonly seed: number
  readonly clients: number
  readonly operationsPerSecond: number
  readonly directory: string
  readonly command: ServerCommand
  /** How many members the cluster begins with. */
  readonly size: number
  /** Whether the members need signing keys. */
  readonly signs: boolean
  readonly partitions: boolean
  /** Whether members are added, removed and replaced during the run. */
  readonly changesMembers: boolean
}

/** What happened in a run, and the violations. */
export interface Result {
  readonly violations: readonly Violation[]
  readonly operations: readonly Operation[]
  readonly history: readonly Revision[]
  readonly faults: ReadonlyMap<string, number>
  readonly elections: number
  readonly terms: number
  readonly longest: Gap
  readonly afterLeaderDeath: readonly number[]
}

const callTimeoutMs = 3000
/** A cluster without faults elects a leader within a second; a busy machine may need much longer. */
const recoveryMs = 60_000

/** Starts a cluster, injects faults for a while, and checks all responses that its clients received. */
export async function run(options: RunOptions): Promise<Result> {
  const holderProgram = await bundleHolder(options.directory)
  const startedAt = performance.now()
  const now = (): number => performance.now() - startedAt
  const log = (line: string): void => console.log(`${(now() / 1000).toFixed(1).padStart(7)} s  ${line}`)

  const network = new Network()
  const violations: Violation[] = []
  const observer = new Observer()
  const members = new ClusterMembers({
    ...options,
    network,
    started: (member) => observer.follow(member),
    exited: (member, how) => {
      log(`${member.name} ${how}`)
      const reason = `${member.name} ${how}; its log ends:\n${member.logTail(20)}`
      violations.push(violation('a member exits only if it was removed', reason))
    },
  })
  const { current } = members

  try {
    await members.startCluster(options.size)
    await introduce(current, network)

    const meter = new Meter(now)
    const ports = (): number[] => current.map(({ place }) => place.clientPort)
    const faults = new Faults(
      { members: current, network, observer, meter, partitions: options.partitions, log },
      options.seed,
    )
    const membershipChanges = new MembershipChanges({ members, network, log }, options.seed)
    const clients = new Clients({ ...options, ports, holderProgram, timeoutMs: callTimeoutMs }, meter, now)

    faults.start()
    if (options.changesMembers) membershipChanges.start()
    await sleepUnlessInterrupted(options.minutes * 60_000)
    await Promise.all([faults.stop(), membershipChanges.stop()])
    // A membership change may have ended after the faults, and left one of the members stopped.
    await faults.stop()
    log('faults ended')

    // Without faults, the cluster must recover, and the lock must change hands again.
    if (options.changesMembers) await settle(membershipChanges, violations)
    let isHealthy = await awaitService(current, 'after all faults ended', violations)
    if (isHealthy) log('all members serve')
    await new Promise((resolve) => setTimeout(resolve, 2000))
    if (isHealthy && !(await clients.lockChangesHands(recoveryMs)))
      violations.push(violation('a lock is eventually released', `nobody acquired it within ${recoveryMs} ms`))

    log('stopping the clients')
    meter.pause()
    await clients.stop()
    await observer.stop()
    for (const message of observer.contradictions) violations.push(violation('one leader per term', message))

    log('kill all, for the last time')
    // Acknowledged writes must survive kill -9 of all members at once.
    await Promise.all(current.map((member) => member.kill()))
    for (const member of current) member.start()
    isHealthy = isHealthy && (await awaitService(current, 'after all were killed and started again', violations))

    const history = isHealthy ? await agreedHistory(current, violations, log) : []
    if (isHealthy) violations.push(...clients.check(history))
    log(clients.summary())

    return {
      violations,
      operations: clients.operations,
      history,
      faults: new Map([...faults.counts, ...membershipChanges.counts]),
      elections: observer.elections,
      terms: observer.terms,
      longest: meter.longest,
      afterLeaderDeath: meter.afterLeaderDeath,
    }
  } finally {
    await observer.stop()
    await members.killAll()
    await network.close()
  }
}

async function bundleHolder(directory: string): Promise<string> {
  const build = await currentBuild()
  const thread = join(build.root, 'packages/client/src/leases/renewal-worker.ts')
  return programIn(build, join(import.meta.dirname, 'frozen-holder.ts'), directory, [thread])
}

async function settle(membershipChanges: MembershipChanges, violations: Violation[]): Promise<void> {
  try {
    await membershipChanges.settle()
  } catch (error) {
    violations.push(
      violation('a healthy cluster serves requests', error instanceof Error ? error.message : String(error)),
    )
  }
}

/** Gives the network the ids of the members. */
async function introduce(members: readonly ServerProcess[], network: Network): Promise<void> {
  const leader = await awaitLeader(members, recoveryMs)
  const response = await leader.endpoint.call(paths.memberList, new Uint8Array(), callTimeoutMs)
  for (const { id, name } of readMemberList(response)) network.introduce(id.toString(16).padStart(16, '0'), name)
  // Reconnect, because cuts do not affect connections that were opened before their IDs were known.
  network.reset()
}

/**
 * Waits until the cluster has a leader and each member serves linearizable reads. On timeout, records a violation and
 * returns false.
 */
async function awaitService(
  members: readonly ServerProcess[],
  when: string,
  violations: Violation[],
): Promise<boolean> {
  const deadline = performance.now() + recoveryMs
  try {
    await awaitLeader(members, recoveryMs)
    for (const member of members) await awaitReads(member, deadline)
    return true
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    violations.push(violation('a healthy cluster serves requests', `${when}: ${reason}`))
    return false
  }
}

async function awaitReads(member: ServerProcess, deadline: number): Promise<void> {
  for (;;) {
    try {
      await member.endpoint.call(paths.range, rangeRequest({ key: prefix }), callTimeoutMs)
      return
    } catch (error) {
      if (performance.now() > deadline)
        throw new Error(`${member.name} cannot serve reads: ${String(error)}`, { cause: error })
      await new Promise((resolve) => setTimeout(resolve, 200))
    }
  }
}

/** Reads the history from all members and checks that they agree: on its hash, and on every single revision. */
async function agreedHistory(
  members: readonly ServerProcess[],
  violations: Violation[],
  log: (line: string) => void,
): Promise<Revision[]> {
  const revisions = await Promise.all(
    members.map(async ({ endpoint }) =>
      readRevision(await endpoint.call(paths.range, rangeRequest({ key: prefix }), callTimeoutMs)),
    ),
  )
  const last = Math.max(...revisions)
  log(`reading ${last} revisions back from each member`)

  const hashes = await Promise.all(
    members.map(async ({ endpoint }) => readHashKv(await endpoint.call(paths.hashKv, hashKvRequest(last), 30_000))),
  )
  const texts = hashes.map(({ hash, compactRevision }, i) => `${members[i]?.name} ${hash} from ${compactRevision}`)
  if (new Set(hashes.map(({ hash, compactRevision }) => `${hash}/${compactRevision}`)).size > 1) {
    violations.push(violation('all members agree', `HashKV at revision ${last}: ${texts.join(', ')}`))
  }

  const [first = [], ...others] = await Promise.all(members.map((member) => readBack(member, last)))
  for (const [i, other] of others.entries()) {
    const firstDifference = first.findIndex((one, at) => JSON.stringify(one) !== JSON.stringify(other[at]))
    if (firstDifference < 0) continue

    const a = JSON.stringify(first[firstDifference])
    const b = JSON.stringify(other[firstDifference])
    violations.push(violation('all members agree', `${members[0]?.name} has ${a}, ${members[i + 1]?.name} has ${b}`))
  }
  return first
}

function violation(rule: string, message: string): Violation {
  return { rule, message, operations: [] }
}

/** Waits for `ms` or for Ctrl-C, after which the run is checked as usual. A second Ctrl-C exits. */
async function sleepUnlessInterrupted(ms: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = setTimeout(resolve, ms)
  process.once('SIGINT', resolve)
  await promise
  clearTimeout(timer)
  process.off('SIGINT', resolve)
}
