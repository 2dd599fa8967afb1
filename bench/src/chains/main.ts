import { generateKeyPairSync } from 'node:crypto'
import { readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { positiveInteger, readOptions, runProgram, WrongOption } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import type { Job, Report } from './job.ts'
import { genesisTime, variants } from './variants.ts'

const usage = `The CPU time and memory of a blockchain node's restart and catch-up, by the chain's length.

  npm run bench -- chains [options]

  --blocks N,N...  the lengths to measure (default 10000,100000)
  --rows NAME,...  the chains to measure (default: all)
                   ${[...variants.keys()].join('\n                   ')}
`

/** A shorter proof-of-stake chain has no finalized block. */
const blocksMin = 200
/** A cost may grow by this factor more than the length does. */
const tolerance = 1.2

interface Options {
  readonly lengths: readonly number[]
  readonly rows: readonly string[]
}

interface Measured {
  readonly blocks: number
  readonly diskBytes: number
  readonly restart: Report
  readonly catchUp: Report
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench chains', usage, read, run }, args)
}

function read(args: string[]): Options {
  const names = [...variants.keys()]
  const values = readOptions(args, {
    blocks: { type: 'string', default: '10000,100000' },
    rows: { type: 'string', default: names.join(',') },
  })

  const lengths = values.blocks.split(',').map((text) => positiveInteger('--blocks', text))
  const tooShort = lengths.find((length) => length < blocksMin)
  if (tooShort !== undefined) throw new WrongOption(`--blocks is ${tooShort}: expected at least ${blocksMin}`)

  const rows = values.rows.split(',')
  const unknown = rows.find((row) => !variants.has(row))
  if (unknown !== undefined) throw new WrongOption(`--rows names ${unknown}: expected one of ${names.join(', ')}`)

  return { lengths: lengths.toSorted((a, b) => a - b), rows }
}

async function run({ lengths, rows }: Options): Promise<number> {
  const scratch = scratchFolder()
  const columns = [
    'Chain',
    'Blocks',
    'Disk, MB',
    'Restart, CPU s',
    'Memory, MB',
    'RSS, MB',
    'Catch-up, CPU s',
    'Memory, MB',
    'RSS, MB',
    'Largest growth',
  ]
  console.log(`Node.js ${process.versions.node}\n\n| ${columns.join(' | ')} |\n|${'---|'.repeat(columns.length)}`)

  for (const row of rows) {
    let previous: Measured | undefined
    for (const blocks of lengths) {
      const folder = join(scratch, `${row}-${blocks}`)
      const measured = await measure(row, blocks, folder)
      rmSync(folder, { recursive: true })

      printRow(row, measured, previous)
      previous = measured
    }
  }
  return 0
}

/** Produces a chain of this length, restarts its producer, and lets a new node catch up from it. */
async function measure(variant: string, blocks: number, folder: string): Promise<Measured> {
  const [producerPort, joinerPort] = await freePorts(2)
  const { privateKey } = generateKeyPairSync('ed25519')
  const job = {
    variant,
    blocks,
    folder,
    producerAddress: `127.0.0.1:${producerPort}`,
    joinerAddress: `127.0.0.1:${joinerPort}`,
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  }

  await using producer = startNode({ ...job, step: 'produce', date: genesisTime * 1000 })
  const { date } = await producer.nextMessage<Report>()
  await producer.kill('SIGTERM')
  const stored = bytesIn(folder)

  await using restarted = startNode({ ...job, step: 'restart', date })
  const restart = await restarted.nextMessage<Report>()

  await using joiner = startNode({ ...job, step: 'catch-up', date })
  const catchUp = await joiner.nextMessage<Report>()
  return { blocks, diskBytes: stored, restart, catchUp }
}

function bytesIn(folder: string): number {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0)
}

function startNode(job: Job): Subprocess {
  const execArgv = [...process.execArgv, '--expose-gc']
  return Subprocess.fork(join(import.meta.dirname, 'node.ts'), [JSON.stringify(job)], execArgv)
}

function printRow(name: string, measured: Measured, previous: Measured | undefined): void {
  const costs = [measured.restart, measured.catchUp].flatMap(({ cpuSeconds, memoryBytes, residentBytes }) => [
    cpuSeconds.toFixed(1),
    megabytes(memoryBytes),
    megabytes(residentBytes),
  ])
  const growth = previous === undefined ? '' : growthOf(previous, measured)
  console.log(`| ${[name, measured.blocks, megabytes(measured.diskBytes), ...costs, growth].join(' | ')} |`)
}

function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(0)
}

/** The largest factor by which a CPU time or the memory has grown, with its limit. */
function growthOf(shorter: Measured, longer: Measured): string {
  const factors = (['restart', 'catchUp'] as const).flatMap((step) => [
    longer[step].cpuSeconds / shorter[step].cpuSeconds,
    longer[step].memoryBytes / shorter[step].memoryBytes,
  ])
  const largest = Math.max(...factors)
  const limit = (tolerance * longer.blocks) / shorter.blocks
  return `${largest.toFixed(1)}, at most ${limit.toFixed(1)}: ${largest <= limit ? 'met' : '**missed**'}`
}
