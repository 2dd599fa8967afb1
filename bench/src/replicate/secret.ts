import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { connect, type ConnectOptions, type MachineClient } from 'synod'
import type { Subprocess } from '../../../scripts/subprocess.ts'
import { Certificates } from '../certificates.ts'
import { freePorts } from '../cluster.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positive, positiveInteger, readOptions, runProgram } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import type { machine, MemberSettings } from './connect-member.ts'
import { askInTurn, forkMember, stopMembers } from './forked-members.ts'
import { rowOf } from './sqlite-table.ts'
import { timeCalls, type Timing } from './timed-calls.ts'

const usage = `Inserts into sqlite() on three members: a cluster with a secret, against one with certificates.

  npm run bench -- secret [options]

  --rounds N   number of rounds, whose median is shown (default 11)
  --seconds N  duration of each measurement (default 2)
`

interface Options {
  readonly rounds: number
  readonly seconds: number
}

interface Cluster {
  readonly processes: readonly Subprocess[]
  readonly client: MachineClient<typeof machine>
}

/** How the members and the client of a cluster authenticate. */
interface Security {
  readonly member: (node: string) => Pick<MemberSettings, 'secret' | 'tls'>
  readonly clients: Pick<MemberSettings['clients'], 'secret'>
  readonly client: ConnectOptions
}

const names = ['a', 'b', 'c']
const callers = 64
const row = rowOf(256)

type Measure = (cluster: Cluster, seconds: number) => Promise<Timing>

const measures: Readonly<Record<string, Measure>> = {
  'inside the leader': async ({ processes }, seconds) => askInTurn(processes, { callers, seconds }),
  'on one client': async ({ client }, seconds) => timeCalls({ callers, seconds }, () => client.commands.insert(row)),
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench secret', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { rounds, seconds } = readOptions(args, {
    rounds: { type: 'string', default: '11' },
    seconds: { type: 'string', default: '2' },
  })
  return { rounds: positiveInteger('--rounds', rounds), seconds: positive('--seconds', seconds) }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  const certificates = new Certificates(join(folder, 'certificates'), names)
  const secret = randomBytes(32).toString('hex')
  const clients = { secret: randomBytes(32).toString('hex') }

  const withSecret = await startCluster(join(folder, 'with-secret'), {
    member: () => ({ secret }),
    clients,
    client: clients,
  })
  const withCertificates = await startCluster(join(folder, 'with-certificates'), {
    member: (node) => ({ tls: certificates.contentsOf(node) }),
    clients: {},
    client: { tls: certificates.contentsOf('a') },
  })

  console.log(`${conditions(folder)}\n\n| | secret | certificates | ratio | target |\n|---|---|---|---|---|`)
  for (const [where, measure] of Object.entries(measures)) {
    const figures = await compare(withSecret, withCertificates, measure, options)
    console.log(`| Inserts per second, ${callers} callers ${where} | ${figures} | at least 0.95 |`)
  }

  for (const { client, processes } of [withSecret, withCertificates]) {
    await client.close()
    await stopMembers(processes)
  }
  return 0
}

async function startCluster(folder: string, security: Security): Promise<Cluster> {
  const addresses = (await freePorts(2 * names.length)).map((port) => `127.0.0.1:${port}`)
  const members = Object.fromEntries(names.map((name) => [name, addresses.pop() ?? '']))

  const processes = await Promise.all(
    names.map(async (node, i) => {
      const clients = { listen: addresses[i] ?? '', ...security.clients }
      const settings: MemberSettings = { node, data: join(folder, node), members, clients, ...security.member(node) }
      return forkMember('connect-member.ts', JSON.stringify(settings))
    }),
  )
  return { processes, client: connect<typeof machine>(addresses, security.client) }
}

/** Returns three cells: the median rate of each cluster, and the median of the rounds' ratios. */
async function compare(
  first: Cluster,
  second: Cluster,
  measure: Measure,
  { rounds, seconds }: Options,
): Promise<string> {
  // This only warms up the compiler.
  for (const cluster of [first, second]) await measure(cluster, seconds)

  const firstRates: number[] = []
  const secondRates: number[] = []
  for (let round = 0; round < rounds; round++) {
    // The order alternates, so that a machine that gets slower or faster favors neither.
    for (const cluster of round % 2 === 0 ? [first, second] : [second, first]) {
      const { perSecond } = await measure(cluster, seconds)
      const rates = cluster === first ? firstRates : secondRates
      rates.push(perSecond)
    }
  }

  const ratios = firstRates.map((rate, round) => rate / (secondRates[round] ?? NaN))
  return `${Math.round(median(firstRates))} | ${Math.round(median(secondRates))} | ${median(ratios).toFixed(2)}`
}
