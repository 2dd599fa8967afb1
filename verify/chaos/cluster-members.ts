import { join } from 'node:path'
import { freePorts, type MemberAddress, type ServerCommand, ServerProcess } from '../../bench/src/cluster.ts'
import { createSigningKeys } from '../../bench/src/signing-keys.ts'
import type { Network } from './proxy.ts'

/** Options for starting a cluster's members. */
export interface ClusterMembersOptions {
  readonly command: ServerCommand
  readonly directory: string
  readonly network: Network
  /** Whether the members sign their messages. Only the initial members get keys. */
  readonly signs: boolean
  /** Called when a member exits without having been killed or removed. */
  exited(member: ServerProcess, how: string): void
  /** Called for each member when its process starts for the first time. */
  started(member: ServerProcess): void
}

/** The processes of the cluster's members. Members are added and removed during a run. */
export class ClusterMembers {
  /** The members that faults hit and clients call. */
  readonly current: ServerProcess[] = []
  private readonly options: ClusterMembersOptions
  /** Members that were or may have been removed, and are therefore allowed to exit with code 0. */
  private readonly mayExit = new Set<ServerProcess>()
  private readonly removed: ServerProcess[] = []
  private count = 0
  private keysOf: (name: string) => Readonly<Record<string, string>> = () => ({})

  constructor(options: ClusterMembersOptions) {
    this.options = options
  }

  /** Starts the members of a new cluster. */
  async startCluster(count: number): Promise<void> {
    const addresses: MemberAddress[] = []
    for (let i = 0; i < count; i++) addresses.push(await this.newPlace())

    const { signs, directory } = this.options
    const names = addresses.map(({ name }) => name)
    if (signs) this.keysOf = createSigningKeys(join(directory, 'keys'), names)

    for (const place of addresses) this.start(this.process(place, addresses, []))
  }

  /** Allocates a new member's name and ports, including its proxy port. */
  async newPlace(): Promise<MemberAddress> {
    const name = `n${++this.count}`
    const [clientPort = 0, peerPort = 0] = await freePorts(2)
    const advertisedPeerPort = await this.options.network.listen(name, { host: '127.0.0.1', port: peerPort })
    return { name, clientPort, peerPort, advertisedPeerPort }
  }

  /** Starts a member that was added to the cluster. */
  startAdded(place: MemberAddress): ServerProcess {
    const places = [...this.current.map((member) => member.place), place]
    const member = this.process(place, places, ['--initial-cluster-state', 'existing'])
    this.start(member)
    return member
  }

  private process(place: MemberAddress, places: readonly MemberAddress[], more: readonly string[]): ServerProcess {
    // A low count makes members take snapshots and compact their logs many times in a run.
    const extra = ['--snapshot-count', '2000', '--log-level', 'warn', ...more]
    const { command, directory } = this.options
    const environment = { ...command.environment, ...this.keysOf(place.name) }
    return new ServerProcess({ ...command, environment }, place, places, directory, extra)
  }

  private start(member: ServerProcess): void {
    member.onDeath = (how, exitCode) => {
      // A joining member exits if it cannot reach a peer that knows it. Restart it, as a service manager would.
      if (exitCode === 1 && /cannot get the membership|has no member at/.test(member.logTail(12))) member.start()
      else if (!this.mayExit.has(member) || exitCode !== 0) this.options.exited(member, how)
    }

    this.current.push(member)
    member.start()
    this.options.started(member)
  }

  /** Allows the member's process to exit. Call this before removing the member from the cluster. */
  expectExit(member: ServerProcess): void {
    this.mayExit.add(member)
  }

  /** Stops directing faults and clients at a member that was removed from the cluster. */
  remove(member: ServerProcess): void {
    const at = this.current.indexOf(member)
    if (at < 0) return

    this.current.splice(at, 1)
    this.removed.push(member)
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.current, ...this.removed].map((member) => member.kill()))
  }
}
