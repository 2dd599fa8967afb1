import { choose, random, type RandomState, seeded } from 'synod/internal/core'
import type { ServerProcess } from '../../bench/src/cluster.ts'
import { CallFailed } from '../../bench/src/endpoint.ts'
import type { Meter } from './meter.ts'
import type { Observer } from './observer.ts'
import type { Network } from './proxy.ts'

/** The processes and the network that faults hit. */
export interface FaultTargets {
  readonly members: readonly ServerProcess[]
  readonly network: Network
  readonly observer: Observer
  readonly meter: Meter
  /**
   * Whether to inject network faults. This works only with Synod, because the proxy reads member IDs from its
   * handshake.
   */
  readonly partitions: boolean
  log(line: string): void
}

const processFaults = [
  'kill the leader',
  'kill the leader',
  'kill a follower',
  'kill all',
  'kill repeatedly',
  'freeze the leader',
  'freeze a follower',
  'freeze all',
] as const

const networkFaults = [
  'isolate the leader',
  'isolate a follower',
  'cut one link',
  'cut one direction',
  'cut links to the leader',
  'cut links from the leader',
  'delay one link',
  'delay all links',
  'reset all connections',
] as const

type ProcessFault = (typeof processFaults)[number]
type NetworkFault = (typeof networkFaults)[number]

/** How long a fault lasts, and how long until the next one of its kind, in milliseconds. */
const durationMs = { min: 300, max: 6000 }
const pauseMs = { min: 500, max: 5000 }

/**
 * Injects process faults and network faults in two concurrent loops. Network faults are suspended while the leader is
 * killed, so that the run can measure failover time.
 */
export class Faults {
  /** How often each kind of fault happened. */
  readonly counts = new Map<string, number>()
  private readonly targets: FaultTargets
  private readonly rng: RandomState
  private readonly networkRng: RandomState
  private stopped = false
  private wake: () => void = () => {}
  private readonly stopping: Promise<void>
  private running: Promise<unknown> = Promise.resolve()
  private networkBroken = false
  private networkFaultsSuspended = false

  constructor(targets: FaultTargets, seed: number) {
    this.targets = targets
    this.rng = seeded(seed)
    this.networkRng = seeded(seed + 1)
    this.stopping = new Promise((resolve) => (this.wake = resolve))
  }

  start(): void {
    const loops = [this.breakProcesses()]
    if (this.targets.partitions) loops.push(this.breakNetwork())
    this.running = Promise.all(loops)
  }

  /** Ends all faults, and leaves all members running. */
  async stop(): Promise<void> {
    this.stopped = true
    this.wake()
    await this.running

    this.targets.network.heal()
    for (const member of this.targets.members) {
      member.thaw()
      if (!member.running) member.start()
    }
  }

  private async breakProcesses(): Promise<void> {
    for (;;) {
      await this.sleep(between(this.rng, pauseMs))
      if (this.stopped) return

      const kind = processFaults[choose(this.rng, processFaults.length)] ?? 'kill the leader'
      this.recordFault(kind)
      await this.processFault(kind)
    }
  }

  private async breakNetwork(): Promise<void> {
    for (;;) {
      await this.sleep(between(this.networkRng, pauseMs))
      if (this.stopped) return
      if (this.networkFaultsSuspended) continue

      const kind = networkFaults[choose(this.networkRng, networkFaults.length)] ?? 'cut one link'
      this.recordFault(kind)
      this.networkBroken = true
      this.networkFault(kind)

      await this.sleep(between(this.networkRng, durationMs))
      this.targets.network.heal()
      this.networkBroken = false
    }
  }

  private async processFault(kind: ProcessFault): Promise<void> {
    const { members } = this.targets
    const lastsMs = between(this.rng, durationMs)

    switch (kind) {
      case 'kill the leader':
        return this.killLeader(lastsMs)
      case 'kill a follower':
        return this.kill([this.follower(this.rng)], lastsMs)
      case 'kill all':
        return this.kill([...members], lastsMs / 4)
      case 'kill repeatedly': {
        // This may kill the member again during its recovery.
        const victim = members[choose(this.rng, members.length)]
        if (victim === undefined) return
        for (let i = 0; i < 4; i++) await this.kill([victim], random(this.rng) * 400, random(this.rng) * 1500)
        return
      }
      case 'freeze the leader':
        return this.freeze([this.leader(this.rng)], lastsMs)
      case 'freeze a follower':
        return this.freeze([this.follower(this.rng)], lastsMs)
      case 'freeze all':
        return this.freeze([...members], lastsMs / 4)
    }
  }

  private networkFault(kind: NetworkFault): void {
    const { members, network } = this.targets
    // The parameters are drawn for every kind of fault, even if it does not use them.
    const rng = this.networkRng
    const leader = this.leader(rng).name
    const from = members[choose(rng, members.length)]?.name ?? leader
    const othersThan = (member: string): string[] => members.map(({ name }) => name).filter((name) => name !== member)
    const to = othersThan(from)[choose(rng, members.length - 1)] ?? leader
    const delayMs = 5 + choose(rng, 200)

    const forEachLink = (pairs: readonly (readonly [string, string])[], act: (a: string, b: string) => void): void => {
      for (const [a, b] of pairs) act(a, b)
    }
    const cut = (a: string, b: string): void => network.cut(a, b)
    const linksFrom = (member: string): [string, string][] => othersThan(member).map((other) => [member, other])
    const linksTo = (member: string): [string, string][] => othersThan(member).map((other) => [other, member])

    switch (kind) {
      case 'isolate the leader':
        return forEachLink([...linksFrom(leader), ...linksTo(leader)], cut)
      case 'isolate a follower': {
        const follower = this.follower(rng).name
        return forEachLink([...linksFrom(follower), ...linksTo(follower)], cut)
      }
      case 'cut one link':
        return forEachLink(
          [
            [from, to],
            [to, from],
          ],
          cut,
        )
      case 'cut one direction':
        return cut(from, to)
      case 'cut links to the leader':
        return forEachLink(linksTo(leader), cut)
      case 'cut links from the leader':
        return forEachLink(linksFrom(leader), cut)
      case 'delay one link':
        return forEachLink(
          [
            [from, to],
            [to, from],
          ],
          (a, b) => network.delay(a, b, delayMs),
        )
      case 'delay all links':
        return forEachLink(
          members.flatMap(({ name }) => linksFrom(name)),
          (a, b) => network.delay(a, b, delayMs),
        )
      case 'reset all connections':
        return network.reset()
    }
  }

  /** Kills the leader. The network stays healthy from shortly before until a write succeeds again. */
  private async killLeader(downMs: number): Promise<void> {
    const { meter } = this.targets
    this.networkFaultsSuspended = true
    while (this.networkBroken && !this.stopped) await this.sleep(50)

    // Members that were partitioned need time to catch up.
    await this.sleep(2500)

    const leader = this.leader(this.rng)
    const served = this.stopped ? Promise.resolve(true) : meter.leaderDies(20_000)
    const dead = this.kill([leader], downMs)
    if (!(await served)) {
      const states = await Promise.all(this.targets.members.map(stateOf))
      this.targets.log(`no write succeeded for 20 s after the leader was killed: ${states.join(', ')}`)
    }

    this.networkFaultsSuspended = false
    await dead
  }

  private async kill(victims: readonly ServerProcess[], downMs: number, thenMs = 0): Promise<void> {
    await Promise.all(victims.map((victim) => victim.kill()))
    await this.sleep(downMs)

    // Do not restart a member that was removed or replaced in the meantime.
    for (const victim of victims) if (this.targets.members.includes(victim) && !victim.running) victim.start()
    await this.sleep(thenMs)
  }

  private async freeze(victims: readonly ServerProcess[], frozenMs: number): Promise<void> {
    for (const victim of victims) victim.freeze()
    await this.sleep(frozenMs)
    for (const victim of victims) victim.thaw()
  }

  private leader(rng: RandomState): ServerProcess {
    const { members, observer } = this.targets
    const chosen = observer.leader ?? members[choose(rng, members.length)]
    if (chosen === undefined) throw new Error('the cluster has no members')
    return chosen
  }

  private follower(rng: RandomState): ServerProcess {
    const leader = this.leader(rng)
    const followers = this.targets.members.filter((member) => member !== leader)
    return followers[choose(rng, followers.length)] ?? leader
  }

  private recordFault(kind: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
    this.targets.log(kind)
  }

  private async sleep(ms: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined
    await Promise.race([this.stopping, new Promise((resolve) => (timer = setTimeout(resolve, ms)))])
    clearTimeout(timer)
  }
}

/** Draws a value from the range. Squaring makes low values more likely. */
function between(rng: RandomState, { min, max }: { readonly min: number; readonly max: number }): number {
  return min + (max - min) * random(rng) ** 2
}

/** Describes a member's role and term, to help explain an outage. */
async function stateOf(member: ServerProcess): Promise<string> {
  if (!member.running) return `${member.name} is down`

  try {
    const { memberId, leader, raftTerm } = await member.status(1000)
    const follows = leader === memberId ? 'leads' : leader === 0n ? 'has no leader' : 'follows'
    return `${member.name} ${follows} in term ${raftTerm}`
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error
    return `${member.name} does not respond`
  }
}
