import { join, resolve } from 'node:path'
import { freePorts } from '../cluster.ts'
import { processCpuUs } from '../cpu-profile.ts'
import { table } from '../engines/tables.ts'
import { remoteCall } from '../libsql/remote-methods.ts'
import { profileSeconds, type Schedule } from '../libsql/schedule.ts'
import { randomAccount } from '../libsql/workloads.ts'
import { forkMember } from '../replicate/forked-members.ts'
import { timeCalls } from '../replicate/timed-calls.ts'
import { formatMedian, measureInTurn, ratioWithRange } from '../rounds.ts'
import type { Methods } from './bare-server.ts'
import { pipelineOf, Pipelines, statementOf } from './pipelines.ts'
import { callers, type Servers } from './servers.ts'

interface Side {
  readonly name: string
  readonly title: string
  readonly pipelines: Pipelines
  /** The CPU time that its server processes have used so far. */
  readonly cpuUs: () => Promise<number>
}

/** CPU times are for one read. */
interface Cost {
  readonly calls: number
  readonly perSecond: number
  readonly serverUs: number
  readonly generatorUs: number
}

/** With fewer, the figures would be those of code that V8 has not optimized. */
const warmUpReads = 20_000

const call = remoteCall<Methods>()

function pointRead(): string {
  const stmt = statementOf('select "id", "balance" from "accounts" where "accounts"."id" = ?', [randomAccount()])
  return pipelineOf({ type: 'execute', stmt })
}

/** Prints the members' CPU time for a point read, and that of a bare server that sends the same response. */
export async function compareReads(servers: Servers, schedule: Schedule): Promise<void> {
  const { members, ports, leaderPort, token } = servers
  const onLeader = new Pipelines([leaderPort], token)
  const onAll = new Pipelines(ports, token)

  const [barePort = 0] = await freePorts(1)
  const sample = await onLeader.post(pointRead())
  await using bare = await forkMember(join(import.meta.dirname, 'bare-server.ts'), `${barePort}`, sample)

  const ofMembers = async (): Promise<number> => members.processCpuUs()
  const ofBare = async (): Promise<number> => call(bare, 'processCpuUs')
  const synodSides: Side[] = [
    { name: 'on-leader', title: 'Synod, on the leader', pipelines: onLeader, cpuUs: ofMembers },
    { name: 'on-all', title: 'Synod, on all members', pipelines: onAll, cpuUs: ofMembers },
  ]
  const bareSide = {
    name: 'bare',
    title: 'Bare `node:http`',
    pipelines: new Pipelines([barePort], token),
    cpuUs: ofBare,
  }
  const sides = [bareSide, ...synodSides]

  for (const side of sides) await warmUp(side, schedule)
  const loads = sides.map((side) => async () => measure(side, schedule.seconds))
  print(sides, await measureInTurn(loads, schedule.rounds))

  if (schedule.profileFolder === undefined) return
  for (const side of synodSides) {
    const prefix = resolve(schedule.profileFolder, `read.${side.name}`)
    await members.profile(prefix, async () => measure(side, profileSeconds))
  }
}

/** On a slow or busy machine, this takes longer than `--warm-up` says. */
async function warmUp(side: Side, { warmUpSeconds }: Schedule): Promise<void> {
  let reads = 0

  while (reads < warmUpReads) {
    const { calls } = await measure(side, warmUpSeconds)
    reads += calls
  }
}

async function measure({ pipelines, cpuUs }: Side, seconds: number): Promise<Cost> {
  const requests = Array.from({ length: 1000 }, pointRead)
  let sent = 0

  async function read(): Promise<void> {
    const response = await pipelines.post(requests[sent++ % requests.length] ?? '')
    if (!response.includes('"rows":[[')) throw new Error(`a read has returned no row: ${response}`)
  }

  const serverBefore = await cpuUs()
  const generatorBefore = processCpuUs()
  const { calls, perSecond } = await timeCalls({ callers, seconds }, read)
  const generatorUs = processCpuUs() - generatorBefore
  const serverUs = (await cpuUs()) - serverBefore

  return { calls, perSecond, serverUs: serverUs / calls, generatorUs: generatorUs / calls }
}

/** The bare server is the first side. */
function print(sides: readonly Side[], costs: readonly Cost[][]): void {
  const figures = (side: number, name: keyof Cost): number[] => costs[side]?.map((cost) => cost[name]) ?? []

  const lines = sides.map(({ title }, side) => [
    title,
    formatMedian(figures(side, 'serverUs'), 0),
    side === 0 ? '' : ratioWithRange(figures(side, 'serverUs'), figures(0, 'serverUs')),
    formatMedian(figures(side, 'perSecond'), 0),
    formatMedian(figures(side, 'generatorUs'), 0),
  ])
  console.log(table(['Point read', "Servers' CPU µs", 'Ratio (range)', 'Per second', "Callers' CPU µs"], lines))
}
