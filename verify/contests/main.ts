import { randomInt } from 'node:crypto'
import { multiPaxosContests } from 'synod/internal/lab/multi-paxos'
import { raftContests } from 'synod/internal/lab/raft'
import { positive, positiveInteger, readOptions, runProgram, someOf, WrongOption } from '../../bench/src/options.ts'
import { runSeries, type Totals, type Violation } from './series.ts'

const usage = `Runs the contests of Raft and Multi-Paxos, one engine after the other, in one process.

  npm run contests -- [OPTION...]

  --engine NAMES   raft, multi-paxos, or both with a comma (default: both)
  --minutes M      CPU time, which the engines share equally (default: 1, unless --count is given)
  --count N        number of contests for each engine
  --seed S         seed of the first contest; the others follow it (default: a random one)
  --keep-going     continue after a violation, and count the violations of each check
  --events         list the events of the single contest that --seed names

Ctrl-C ends the run, and prints what was done.
Exit code 0: no violation. 1: a violation. 2: wrong usage. 130: interrupted without a violation.
`

const contestsByEngine = { raft: raftContests, 'multi-paxos': multiPaxosContests }
type EngineName = keyof typeof contestsByEngine
const engineNames: readonly EngineName[] = ['raft', 'multi-paxos']

/** Leaves room for the following seeds, which must be safe integers too. */
const seedMax = 10 ** 15

interface Chosen {
  readonly engines: readonly EngineName[]
  readonly firstSeed: number
  readonly countMax: number
  readonly minutes: number
  readonly keepsGoing: boolean
  readonly listsEvents: boolean
}

function read(args: string[]): Chosen {
  const options = readOptions(args, {
    engine: { type: 'string', default: engineNames.join() },
    minutes: { type: 'string' },
    count: { type: 'string' },
    seed: { type: 'string' },
    'keep-going': { type: 'boolean', default: false },
    events: { type: 'boolean', default: false },
  })
  const { count, minutes, seed, events: listsEvents } = options
  if (listsEvents && (seed === undefined || (count ?? minutes) !== undefined))
    throw new WrongOption('--events lists one contest: give --seed, and neither --count nor --minutes')

  const firstSeed = seed === undefined ? randomInt(1, 2 ** 32) : positiveInteger('--seed', seed)
  if (firstSeed > seedMax) throw new WrongOption(`--seed is ${seed}: expected at most ${seedMax}`)

  const defaultCount = listsEvents ? 1 : Infinity
  const defaultMinutes = count === undefined ? 1 : Infinity
  return {
    engines: someOf('--engine', options.engine, engineNames),
    firstSeed,
    countMax: count === undefined ? defaultCount : positiveInteger('--count', count),
    minutes: minutes === undefined ? defaultMinutes : positive('--minutes', minutes),
    keepsGoing: options['keep-going'],
    listsEvents,
  }
}

async function run({ engines, firstSeed, countMax, minutes, keepsGoing, listsEvents }: Chosen): Promise<number> {
  const interruption = new AbortController()
  const { signal } = interruption
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => interruption.abort())

  let hasFailed = false
  for (const engine of engines) {
    if (signal.aborted) break

    console.log(`${engine}: starting at seed ${firstSeed}`)
    const totals = await runSeries(contestsByEngine[engine], {
      firstSeed,
      countMax,
      cpuSecondsMax: (60 * minutes) / engines.length,
      violationsMax: keepsGoing ? Infinity : 1,
      signal,
      log: listsEvents ? (who, text) => console.log(`  ${who.padEnd(8)} ${text}`) : undefined,
      onViolation: (violation) => printViolation(engine, violation),
    })
    printTotals(engine, firstSeed, totals)
    hasFailed ||= totals.violations.size > 0
  }

  if (hasFailed) return 1
  return signal.aborted ? 130 : 0
}

function printViolation(engine: EngineName, { seed, check, message }: Violation): void {
  console.log(`Violated in contest ${seed}: ${check}`)
  console.log(`  ${message}`)
  console.log(`  repeat: npm run contests -- --engine ${engine} --seed ${seed} --events`)
}

function printTotals(engine: EngineName, firstSeed: number, { count, cpuSeconds, violations }: Totals): void {
  const failed = [...violations.values()].reduce((sum, ofCheck) => sum + ofCheck, 0)
  const seeds = `seeds ${firstSeed} to ${firstSeed + count - 1}`

  console.log(`${engine}: ${count - failed} passed, ${failed} failed, ${seeds}, ${cpuSeconds.toFixed(1)} s of CPU time`)
  for (const [check, ofCheck] of violations) console.log(`  ${ofCheck} failed: ${check}`)
}

process.exitCode = await runProgram({ name: 'contests', usage, read, run }, process.argv.slice(2))
