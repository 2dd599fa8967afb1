import { mkdtempSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { placeMembers } from '../libsql/placements.ts'
import { remoteCall } from '../libsql/remote-methods.ts'
import { DelayingProxy } from '../regions/proxy.ts'
import { stopMembers } from '../replicate/forked-members.ts'
import type { Placement } from '../replicate/services.ts'
import type { MemberSettings, Methods } from './member.ts'
import { runsFileVariable, statementsToSetUp } from './statements.ts'

export interface Roles {
  readonly leader: Subprocess
  readonly followers: readonly Subprocess[]
  readonly term: number
}

export const call = remoteCall<Methods>()

/** A member that has not responded for this long is taken to hang. */
const waitTimeoutMs = 300_000

/** Three processes of `synod/libsql` with a large table. */
export class Cluster implements AsyncDisposable {
  members: readonly Subprocess[] = []
  /** The delay that proxies add between the members. Without proxies, it is 0. */
  private roundTripMs = 0
  private readonly proxies: DelayingProxy[] = []
  private readonly placements: readonly Placement[]
  private readonly rows: number
  private readonly runsFile: string

  /** Starts the members on loopback, and fills the table. */
  static async start(folder: string, rows: number): Promise<Cluster> {
    const parent = mkdtempSync(join(folder, 'members-'))
    const cluster = new Cluster(await placeMembers(parent), rows, join(parent, 'runs'))

    // Unlike a flag, NODE_OPTIONS also reaches a worker thread that has flags of its own.
    const preload = `--import ${import.meta.resolve('./count-runs.ts')}`
    await cluster.startMembers(cluster.placements, { NODE_OPTIONS: preload, [runsFileVariable]: cluster.runsFile })

    const { leader } = await cluster.catchUp()
    for (const sql of statementsToSetUp(rows)) await call(leader, 'execute', sql)
    return cluster
  }

  private constructor(placements: readonly Placement[], rows: number, runsFile: string) {
    this.placements = placements
    this.rows = rows
    this.runsFile = runsFile
  }

  /** Waits until there is a leader, and every member has applied all acknowledged writes. */
  async catchUp(): Promise<Roles> {
    for (;;) {
      const statuses = await Promise.all(this.members.map(async (member) => call(member, 'status')))
      const term = Math.max(...statuses.map((status) => status.term))
      const leader = this.members[statuses.findIndex((status) => status.leads && status.term === term)]

      if (leader !== undefined) return { leader, followers: this.members.filter((other) => other !== leader), term }
      await sleep(50)
    }
  }

  /** How often marked statements have run so far, in all threads of all members. */
  countRuns(): number {
    return statSync(this.runsFile).size
  }

  /** Restarts the members behind proxies, unless they are that far apart already. Runs are then no longer counted. */
  async moveApart(roundTripMs: number): Promise<void> {
    if (this.roundTripMs === roundTripMs) return
    await this.stop()

    // Each proxy takes over the address at which the peers know its member.
    const moved: Placement[] = []
    for (const placement of this.placements) {
      const [port = 0] = await freePorts(1)
      const proxy = new DelayingProxy(port, { roundTrip: roundTripMs, megabits: 1000, syncTime: 0 })
      await proxy.listen(Number(placement.listen.split(':')[1]))

      this.proxies.push(proxy)
      moved.push({ ...placement, listen: `127.0.0.1:${port}` })
    }

    await this.startMembers(moved, {})
    this.roundTripMs = roundTripMs
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  private async startMembers(placements: readonly Placement[], variables: NodeJS.ProcessEnv): Promise<void> {
    const program = join(import.meta.dirname, 'member.ts')
    const stdio = ['ignore', 'inherit', 'inherit', 'ipc'] as const
    const options = { stdio, env: { ...process.env, ...variables }, waitTimeoutMs }

    this.members = placements.map((placement) => {
      const settings: MemberSettings = { placement, rows: this.rows }
      return new Subprocess(process.execPath, ['-C', '@synod/source', program, JSON.stringify(settings)], options)
    })
    await Promise.all(this.members.map(async (member) => member.nextMessage()))
  }

  private async stop(): Promise<void> {
    await stopMembers(this.members)
    for (const proxy of this.proxies.splice(0)) proxy.close()
  }
}
