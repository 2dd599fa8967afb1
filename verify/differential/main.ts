/** `npm run differential`: compares `synod/libsql` with SQLite on a local file. */
import { Command, InvalidArgumentError } from 'commander'
import { Campaign, repeatCommand, seedsForAllPaths } from './campaign.ts'
import { describeFailure } from './print.ts'
import { roundTrip } from './round-trip/round-trip.ts'
import { shrink } from './shrink.ts'

interface Options {
  readonly minutes?: number
  readonly seed?: number
  readonly trials: number
  readonly keepGoing?: boolean
}

const seedMax = 2 ** 31 - 1
const printedRoundsMax = 40

const options = new Command('npm run differential --')
  .description(
    'Sends generated SQL to three members of synod/libsql and to a local file, and fails if an outcome differs. ' +
      `A run of ${seedsForAllPaths} seeds or more also fails if no statement has taken one of the paths.`,
  )
  .option(
    '--minutes <number>',
    'run one seed after another for this long (default: 1, or with --seed only that seed)',
    positive,
  )
  .option('--seed <integer>', 'the first seed (default: a random one)', integer)
  .option('--trials <integer>', 'how many shorter scenarios to try when shrinking a failure', integer, 200)
  .option('--keep-going', 'continue with the next seed after a failure')
  .parse()
  .opts<Options>()

const minutes = options.minutes ?? (options.seed === undefined ? 1 : 0)
const firstSeed = options.seed ?? Math.floor(Math.random() * 1e9)
const campaign = new Campaign()
const startedAt = performance.now()
let failures = 0

console.log(`first seed: ${firstSeed}`)
do {
  const seed = firstSeed + campaign.seeds
  const importFailure = await roundTrip(seed)
  if (importFailure !== undefined) {
    failures++
    console.log(`\nFAIL seed ${seed}, in the round trip\n${importFailure}\nrepeat: ${repeatCommand(seed)}\n`)
    if (options.keepGoing !== true) break
  }

  const failure = await campaign.run(seed)
  if (failure === undefined) continue

  failures++
  console.log(`\nFAIL seed ${seed}, in round ${failure.scenario.length}, after ${elapsedSeconds().toFixed(0)} seconds`)
  console.log(describeFailure(await shrink(failure, options.trials), printedRoundsMax))
  console.log(`repeat: ${repeatCommand(seed)}\n`)
  if (options.keepGoing !== true) break
} while (elapsedSeconds() < minutes * 60)

const { seeds, calls, statements, pathCounts, missedPaths } = campaign
console.log(`${seeds} seeds, ${calls} calls, ${statements} statements, ${failures} failed`)
for (const [path, count] of pathCounts) console.log(`  ${path}: ${count}`)

const hasMissedPath = failures === 0 && seeds >= seedsForAllPaths && missedPaths.length > 0
if (hasMissedPath) console.log(`FAIL no statement has taken these paths: ${missedPaths.join(', ')}`)
process.exitCode = failures > 0 || hasMissedPath ? 1 : 0

function elapsedSeconds(): number {
  return (performance.now() - startedAt) / 1000
}

function positive(text: string): number {
  const value = Number(text)
  if (!(value > 0 && Number.isFinite(value))) throw new InvalidArgumentError('Expected a positive number.')
  return value
}

function integer(text: string): number {
  if (!/^\d+$/.test(text) || Number(text) > seedMax) throw new InvalidArgumentError(`Expected 0 to ${seedMax}.`)
  return Number(text)
}
