import { parseArgs } from 'node:util'
import { refreshCommand } from '../../../../scripts/build/fresh-bundle.ts'
import { printLine } from '../../src/terminal/output.ts'
import type { Verdict } from './replay.ts'
import { scenarios, transcripts } from './transcript.ts'
import type { Scenario } from './transcript.ts'

// The program behind `npm run conformance`. It replays recorded etcd transcripts on real members, and prints a report.

const usage = `Asks this server what a real etcd was asked, and compares the answers.

  npm run conformance [-- OPTIONS] [FILE...]

  FILE           a transcript of packages/server/testdata/etcd-api, such as kv; without one: all of them
                 (${transcripts.join(', ')})
  --scenario S   only those whose name contains this
  --help         this text

Each scenario has a cluster of its own: real members, on disks and ports of this machine, with the flags of the scenario.
A line passes if the answer is etcd's, or the one that packages/server/test/conformance/deviations.ts gives a reason for. A line
is "not yet" where a method is answered with 12 or a route does not exist. The commands of cli need etcdctl (apt-get install etcd-client).

Exit codes: 0 all lines passed, 1 one did not, 2 the command is wrong.
`

/** How many scenarios run in parallel: most of their time is spent waiting. */
const parallelScenarios = 4

interface Command {
  readonly files: readonly string[]
  readonly scenario: string
}

class WrongCommand extends Error {}

/** Parses the command line. Returns undefined for `--help`. */
function readCommand(args: readonly string[]): Command | undefined {
  const options = { scenario: { type: 'string' }, help: { type: 'boolean' } } as const
  const { values, positionals } = parse(args, options)
  if (values.help === true) return undefined

  for (const file of positionals) {
    if (!transcripts.some((candidate) => candidate === file))
      throw new WrongCommand(`there is no transcript ${file}: there are ${transcripts.join(', ')}`)
  }

  const { scenario = '' } = values
  const files = positionals.length === 0 ? transcripts : positionals
  if (!files.some((file) => scenarios(file).some((candidate) => candidate.scenario.includes(scenario))))
    throw new WrongCommand(`no scenario of ${files.join(', ')} is called ${scenario}`)

  return { files, scenario }
}

function parse<Options extends NonNullable<NonNullable<Parameters<typeof parseArgs>[0]>['options']>>(
  args: readonly string[],
  options: Options,
) {
  try {
    return parseArgs({ args: [...args], allowPositionals: true, options })
  } catch (error) {
    if (error instanceof TypeError) throw new WrongCommand(error.message, { cause: error })
    throw error
  }
}

interface Played {
  readonly file: string
  readonly scenario: Scenario
  readonly verdicts: readonly Verdict[]
}

async function play(file: string, scenario: Scenario): Promise<Played> {
  // These modules load the whole server, which `--help` and a wrong command do not need.
  const { ClusterHome } = await import('./replay-home.ts')
  const { Replay } = await import('./replay.ts')

  const home = await ClusterHome.open(scenario)
  try {
    return { file, scenario, verdicts: await new Replay(scenario, home).run() }
  } finally {
    await home.close()
  }
}

async function playAll({ files, scenario }: Command): Promise<Played[]> {
  const selected = files.flatMap((file) =>
    scenarios(file)
      .filter((candidate) => candidate.scenario.includes(scenario))
      .map((match) => ({ file, scenario: match })),
  )

  // Where the installed etcdctl is too old for a line, the bundled `synod` command takes its place.
  if (files.includes('cli')) await refreshCommand()

  // The workers share one iterator, so each scenario is taken once.
  const queue = selected.entries()
  const played: Played[] = []
  const worker = async (): Promise<void> => {
    for (const [index, next] of queue) played[index] = await play(next.file, next.scenario)
  }

  await Promise.all(Array.from({ length: parallelScenarios }, worker))
  return played
}

/** Each name with how often it occurs. */
function countNames(names: readonly string[]): string[] {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  return [...counts].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([name, count]) => `${count} ${name}`)
}

function printSection(title: string, lines: readonly string[]): void {
  if (lines.length === 0) return
  printLine(`${title}\n${lines.map((line) => `  ${line}`).join('\n')}\n`)
}

/** Prints the report, and returns whether every line passed. */
function report(played: readonly Played[], files: readonly string[]): boolean {
  const rows = played.flatMap(({ file, scenario, verdicts }) =>
    verdicts.map((verdict) => ({ file, place: `${file}/${scenario.scenario}`, verdict })),
  )

  const missing: string[] = []
  const deviating: string[] = []
  const failed: string[] = []
  for (const { file, place, verdict } of rows) {
    if (verdict.outcome === 'not yet') missing.push(`${verdict.feature} (${file})`)
    else if (verdict.outcome === 'failed') failed.push(`${place}: ${verdict.what}\n    ${verdict.why}`)
    else if (verdict.unlike !== undefined) deviating.push(`${place}: ${verdict.what}\n    ${verdict.unlike}`)
  }

  printSection('Not yet:', countNames(missing))
  printSection('Otherwise than recorded, as it may be:', deviating)
  printSection('Failed:', failed)

  for (const file of files) {
    const count = (outcome: Verdict['outcome']): number =>
      rows.filter((row) => row.file === file && row.verdict.outcome === outcome).length
    printLine(`${file}: ${count('passed')} passed, ${count('failed')} failed, ${count('not yet')} not yet`)
  }

  return rows.every(({ verdict }) => verdict.outcome === 'passed')
}

async function main(): Promise<number> {
  try {
    const command = readCommand(process.argv.slice(2))
    if (command === undefined) {
      printLine(usage)
      return 0
    }
    return report(await playAll(command), command.files) ? 0 : 1
  } catch (error) {
    if (!(error instanceof WrongCommand)) throw error
    process.stderr.write(`${error.message}\n\n${usage}`)
    return 2
  }
}

process.exitCode = await main()
