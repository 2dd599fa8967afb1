import { generateKeyPairSync } from 'node:crypto'
import { join } from 'node:path'
import { connect, type ConnectOptions } from 'synod'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positive, positiveInteger, readOptions, runProgram } from '../options.ts'
import { DelayingProxy } from '../regions/proxy.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { valueOf } from './load.ts'
import type { machine, MemberSettings } from './signing-member.ts'
import { timeCalls } from './timed-calls.ts'

const usage = `Commands on four PBFT members: connect() with signing, against a client that trusts one member.

  npm run bench -- signing [options]

  --rounds N   number of rounds, whose median is shown (default 5)
  --seconds N  duration of each measurement (default 2)
`

interface Options {
  readonly rounds: number
  readonly seconds: number
}

interface Row {
  readonly title: string
  /** With one caller, the figure is the latency. */
  readonly callers: number
  readonly clients: number
  readonly target: string
}

interface Cluster {
  readonly addresses: readonly string[]
  readonly publicKeys: Readonly<Record<string, string>>
}

const names = ['a', 'b', 'c', 'd']

/** The rows, by the round trip between any two processes, in milliseconds. */
const rows = new Map<number, readonly Row[]>([
  [
    0,
    [
      { title: 'Commands per second, 64 callers on one client', callers: 64, clients: 1, target: 'at least 0.5' },
      { title: 'Commands per second, 64 callers on 64 clients', callers: 64, clients: 64, target: '' },
      { title: 'Median latency of one caller, ms', callers: 1, clients: 1, target: '' },
    ],
  ],
  [60, [{ title: 'The same with round trips of 60 ms', callers: 1, clients: 1, target: 'at most 1.15' }]],
])

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench signing', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { rounds, seconds } = readOptions(args, {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '2' },
  })
  return { rounds: positiveInteger('--rounds', rounds), seconds: positive('--seconds', seconds) }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n\n| | with signing | without | ratio | target |\n|---|---|---|---|---|`)

  for (const [roundTrip, ofCluster] of rows) {
    await using stack = new AsyncDisposableStack()
    const cluster = await startCluster(join(folder, `${roundTrip}`), roundTrip, stack)

    for (const row of ofCluster) await compare(cluster, row, options)
  }
  return 0
}

// Measuring

async function compare({ addresses, publicKeys }: Cluster, row: Row, { rounds, seconds }: Options): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const createSide = (optionsOf: () => ConnectOptions) => ({
    clients: Array.from({ length: row.clients }, () => stack.use(connect<typeof machine>(addresses, optionsOf()))),
    figures: [] as number[],
  })
  const signing = createSide(() => ({ signing: { key: createKeys().privateKey, publicKeys } }))
  const trusting = createSide(() => ({}))

  for (let round = 0; round <= rounds; round++) {
    for (const { clients, figures } of round % 2 === 0 ? [signing, trusting] : [trusting, signing]) {
      const put = (key: number): unknown => clients[key % clients.length]?.commands.put({ key, value: valueOf(key) })
      const { perSecond, latency } = await timeCalls({ callers: row.callers, seconds }, put)

      // The first round only warms up the compiler.
      if (round > 0) figures.push(row.callers === 1 ? latency : perSecond)
    }
  }

  const own = median(signing.figures)
  const other = median(trusting.figures)
  const digits = row.callers === 1 ? 1 : 0
  const cells = [row.title, own.toFixed(digits), other.toFixed(digits), (own / other).toFixed(2), row.target]
  console.log(`| ${cells.join(' | ')} |`)
}

// The cluster

function createKeys(): { readonly privateKey: string; readonly publicKey: string } {
  return generateKeyPairSync('ed25519', {
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  })
}

async function startCluster(folder: string, roundTrip: number, stack: AsyncDisposableStack): Promise<Cluster> {
  const parties = await Promise.all(
    names.map(async (node) => ({
      node,
      keys: createKeys(),
      peers: await createAddress(roundTrip, stack),
      clients: await createAddress(roundTrip, stack),
    })),
  )
  const members = Object.fromEntries(parties.map(({ node, peers }) => [node, peers.advertise]))
  const publicKeys = Object.fromEntries(parties.map(({ node, keys }) => [node, keys.publicKey]))

  await Promise.all(
    parties.map(async ({ node, keys, peers, clients }) => {
      const signing = { key: keys.privateKey, publicKeys }
      await startMember({ node, data: join(folder, node), members, listen: peers.listen, clients, signing }, stack)
    }),
  )
  return { addresses: parties.map(({ clients }) => clients.advertise), publicKeys }
}

/** With a round trip, the advertised address is that of a proxy which adds it. */
async function createAddress(roundTrip: number, stack: AsyncDisposableStack): Promise<MemberSettings['clients']> {
  const [port = 0, proxyPort = 0] = await freePorts(2)
  const listen = `127.0.0.1:${port}`
  if (roundTrip === 0) return { listen, advertise: listen }

  const proxy = new DelayingProxy(port, { roundTrip, megabits: 100, syncTime: 0 })
  await proxy.listen(proxyPort)
  stack.defer(() => proxy.close())
  return { listen, advertise: `127.0.0.1:${proxyPort}` }
}

async function startMember(settings: MemberSettings, stack: AsyncDisposableStack): Promise<void> {
  const member = Subprocess.fork(join(import.meta.dirname, 'signing-member.ts'), [], ['-C', '@synod/source'])
  stack.use(member)
  await member.ask(settings)
}
