import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positiveInteger, readOptions, runProgram, WrongOption } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'

const usage = `The CPU time of a process that imports synod/libsql and runs one query in a new directory, against @libsql/client.
Synod is built, packed and installed into an empty project first.

  npm run bench -- first-query [options]

  --against FOLDER  also measure another clone, in which \`npm ci\` has run
  --rounds N        number of processes for each row (default 21)
`

const repository = join(import.meta.dirname, '../../..')

interface Options {
  readonly against: string | undefined
  readonly rounds: number
}

/** One row of the result. */
interface Candidate {
  readonly name: string
  /** The path of a program that prints its CPU time in microseconds. */
  readonly program: string
  /** The CPU time in each round, in milliseconds. */
  readonly times: number[]
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench first-query', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { against, rounds } = readOptions(args, {
    against: { type: 'string' },
    rounds: { type: 'string', default: '21' },
  })
  if (against !== undefined && !existsSync(join(against, 'packages/synod/dist')))
    throw new WrongOption(`--against is ${against}: expected a clone of Synod in which npm ci has run`)

  return { against, rounds: positiveInteger('--rounds', rounds) }
}

async function run({ against, rounds }: Options): Promise<number> {
  const folder = scratchFolder()
  npm(repository, 'run', 'build:library')

  const ours = installSynod('`synod/libsql`', repository, join(folder, 'ours'))
  const candidates = [ours, linkLibsqlClient(join(folder, 'libsql-client'))]
  if (against !== undefined) candidates.push(installSynod('The other clone', against, join(folder, 'other')))

  // The first run reads the files into the page cache, and is not counted.
  for (const { program } of candidates) measureMs(program, folder)

  for (let round = 0; round < rounds; round++) {
    const inOrder = round % 2 === 0 ? candidates : candidates.toReversed()
    for (const { program, times } of inOrder) times.push(measureMs(program, folder))
  }

  console.log(`${conditions(folder)}; medians of ${rounds} rounds\n`)
  console.log('| | CPU time, ms | `synod/libsql` in multiples of it |\n|---|---|---|')
  for (const candidate of candidates) printRow(candidate, ours)
  return 0
}

function npm(cwd: string, ...args: string[]): string {
  return execFileSync('npm', ['--silent', ...args], { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
}

/** Packs the library of a clone, and installs it in a new project, as a user would. */
function installSynod(name: string, clone: string, project: string): Candidate {
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{}')

  const tarball = npm(project, 'pack', resolve(clone, 'packages/synod')).trim()
  npm(project, 'install', '--no-audit', '--no-fund', `./${tarball}`)

  return { name, program: writeProgram(project, 'synod/libsql', { data: 'data' }), times: [] }
}

/** Makes a project with the `@libsql/client` that this clone has installed. */
function linkLibsqlClient(project: string): Candidate {
  mkdirSync(project)
  symlinkSync(join(repository, 'node_modules'), join(project, 'node_modules'))

  const program = writeProgram(project, '@libsql/client', { url: 'file:data.db' })
  return { name: '`@libsql/client`', program, times: [] }
}

/** Returns the program's path. Its CPU time is that of all threads, from the start of Node.js to the query's result. */
function writeProgram(project: string, specifier: string, config: object): string {
  const source = `
    import { createClient } from '${specifier}'

    const client = createClient(${JSON.stringify(config)})
    await client.execute('SELECT 1')

    const { user, system } = process.cpuUsage()
    console.log(user + system)
    await client.close()`

  const path = join(project, 'first-query.mjs')
  writeFileSync(path, source)
  return path
}

/** Runs the program in a new directory below `folder`, and returns its CPU time. */
function measureMs(program: string, folder: string): number {
  const cwd = mkdtempSync(join(folder, 'run-'))

  // The empty environment keeps out `NODE_OPTIONS` and a compile cache.
  const printed = execFileSync(process.execPath, [program], { cwd, env: {}, encoding: 'utf8' })
  rmSync(cwd, { recursive: true })

  return Number(printed) / 1000
}

function printRow({ name, times }: Candidate, ours: Candidate): void {
  const ratios = times.map((time, round) => (ours.times[round] ?? Number.NaN) / time)
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`
  const comparison = name === ours.name ? '' : `${median(ratios).toFixed(2)} (${range})`

  console.log(`| ${name} | ${median(times).toFixed(0)} | ${comparison} |`)
}
