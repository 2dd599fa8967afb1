import { join } from 'node:path'
import { connect } from 'synod'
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

const usage = `Inserts into sqlite() on three members: callers of connect() in another process, against callers inside the leader.

  npm run bench -- connect [options]

  --rounds N   number of rounds, whose median is shown (default 3)
  --seconds N  duration of each measurement (default 2)
  --tls        use mutual TLS between the members and for clients
`

interface Options {
  readonly rounds: number
  readonly seconds: number
  readonly tls: boolean
}

const names = ['a', 'b', 'c']
const rows = [
  { title: 'Inserts per second, 64 callers on one client', callers: 64, clients: 1, target: 'at least 0.5' },
  { title: 'Inserts per second, 64 callers on 64 clients', callers: 64, clients: 64, target: 'at least 0.5' },
  { title: 'Median latency of one caller, µs', callers: 1, clients: 1, target: 'at most 1.5' },
]

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench connect', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { rounds, seconds, tls } = readOptions(args, {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    tls: { type: 'boolean', default: false },
  })
  return { rounds: positiveInteger('--rounds', rounds), seconds: positive('--seconds', seconds), tls }
}

async function run({ rounds, seconds, tls }: Options): Promise<number> {
  const folder = scratchFolder()
  const certificates = tls ? new Certificates(join(folder, 'certificates'), names) : undefined
  const addresses = (await freePorts(2 * names.length)).map((port) => `127.0.0.1:${port}`)
  const members = Object.fromEntries(names.map((name) => [name, addresses.pop() ?? '']))
  const processes = await Promise.all(
    names.map(async (node, i) => {
      const settings = { node, data: join(folder, node), members, clients: { listen: addresses[i] ?? '' } }
      const security = certificates && { tls: certificates.contentsOf(node) }
      return forkMember('connect-member.ts', JSON.stringify({ ...settings, ...security } satisfies MemberSettings))
    }),
  )

  console.log(`${conditions(folder)}\n\n| | connect() | inside the leader | ratio | target |\n|---|---|---|---|---|`)
  const row = rowOf(256)
  for (const { title, callers, clients: length, target } of rows) {
    const clients = Array.from({ length }, () =>
      connect<typeof machine>(addresses, { tls: certificates?.contentsOf('a') }),
    )
    const figureOf = ({ perSecond, latency }: Timing): number => (callers === 1 ? 1000 * latency : perSecond)
    const remote: number[] = []
    const inside: number[] = []
    for (let round = 0; round <= rounds; round++) {
      remote.push(
        figureOf(await timeCalls({ callers, seconds }, (caller) => clients[caller % length]?.commands.insert(row))),
      )
      inside.push(figureOf(await askInTurn(processes, { callers, seconds })))
    }

    // The first round only warms up the compiler.
    const remoteMedian = median(remote.slice(1))
    const insideMedian = median(inside.slice(1))
    const ratio = (remoteMedian / insideMedian).toFixed(2)
    console.log(`| ${title} | ${Math.round(remoteMedian)} | ${Math.round(insideMedian)} | ${ratio} | ${target} |`)
    await Promise.all(clients.map(async (client) => client.close()))
  }

  await stopMembers(processes)
  return 0
}
