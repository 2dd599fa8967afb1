import { createWriteStream, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { once } from 'node:events'
import { etcd, withEngine } from '../../bench/src/cluster.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../../bench/src/options.ts'
import { type Outcome, type Violation } from './history.ts'
import { median } from '../../bench/src/median.ts'
import { type Result, run, type RunOptions } from './run.ts'

const usage = `Kills, freezes, partitions, adds and removes the members of a real cluster, while clients write, read, watch and take locks.
Then checks that no write was lost, repeated, reordered or invented, that no watch missed an event, and that only the lock
holder could make fenced writes. Lock holders are frozen too, and must stop writing before the next one acquires the lock.

  npm run chaos -- --minutes 2

  --minutes N    how long the faults continue (default 2)
  --seed S       selects the faults and operations (default: the time)
  --clients N    number of concurrent clients (default 64)
  --rate N       total operations per second (default 1000)
  --data-dir D   an empty or new folder in which to keep data and logs (default: a temporary one, kept on failure)
  --fixed        make no membership changes; by default, the cluster varies between three and five members
  --engine E     raft (default), multi-paxos or pbft. With pbft there are four signing members, none of them Byzantine.
                 It implies --fixed, because a membership change needs new keys and the approval of a quorum
  --etcd PATH    test this etcd instead of Synod, to validate the checker. It implies --fixed and disables network
                 faults, because the proxy understands only Synod's peer handshake

Exit code 0: no violation. 1: violations, with the operations involved. 2: wrong usage.
`

const shownViolations = 20

async function perform({ directory, temporary, engine, ...rest }: Options): Promise<number> {
  console.log(`chaos: ${engine}, ${rest.minutes} min, seed ${rest.seed}, ${rest.clients} clients, data in ${directory}`)
  process.once('exit', (exitCode) => {
    // Keep the logs after a violation or a crash, both of which exit with 1.
    if (temporary && exitCode !== 1) rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  const result = await run({ ...rest, directory })
  console.log(summary(result))
  if (result.violations.length === 0) {
    console.log('chaos: no violation')
    return 0
  }

  await saveCheckerInput(directory, result)
  console.log(result.violations.slice(0, shownViolations).map(describeViolation).join('\n'))
  console.log(
    `chaos: ${result.violations.length} violations; data, logs, operations.jsonl and history.jsonl are in ${directory}\n` +
      `to repeat: npm run chaos -- --minutes ${rest.minutes} --seed ${rest.seed} --clients ${rest.clients} --rate ${rest.operationsPerSecond} --engine ${engine}`,
  )
  return 1
}

type Options = RunOptions & { readonly temporary: boolean; readonly engine: string }

function read(args: string[]): Options {
  const values = readOptions(args, {
    minutes: { type: 'string', default: '2' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000_000) },
    clients: { type: 'string', default: '64' },
    rate: { type: 'string', default: '1000' },
    'data-dir': { type: 'string' },
    engine: { type: 'string', default: 'raft' },
    etcd: { type: 'string' },
    fixed: { type: 'boolean' },
  })

  const minutes = positive('--minutes', values.minutes)
  const seed = Number(values.seed)
  if (!Number.isSafeInteger(seed)) throw new WrongOption(`--seed is ${values.seed}: expected an integer`)
  const clients = positiveInteger('--clients', values.clients)
  const operationsPerSecond = positive('--rate', values.rate)

  const { engine } = values
  if (engine !== 'raft' && engine !== 'multi-paxos' && engine !== 'pbft')
    throw new WrongOption(`--engine is ${engine}: expected raft, multi-paxos or pbft`)
  const signs = engine === 'pbft'
  if (signs && values.etcd !== undefined) throw new WrongOption('--engine pbft cannot be combined with --etcd')
  if (values.etcd !== undefined && !existsSync(values.etcd))
    throw new WrongOption(`--etcd is ${values.etcd}: there is no such file`)

  const dataDir = values['data-dir']
  if (dataDir !== undefined && existsSync(dataDir) && readdirSync(dataDir).length > 0) {
    throw new WrongOption(`--data-dir is ${dataDir}, which is not empty: name another folder, or empty it`)
  }
  if (dataDir !== undefined) mkdirSync(dataDir, { recursive: true })
  const directory = dataDir ?? mkdtempSync(join(tmpdir(), 'synod-chaos-'))

  const command = values.etcd === undefined ? withEngine(engine) : etcd(values.etcd)
  const partitions = values.etcd === undefined
  const changesMembers = partitions && !signs && values.fixed !== true
  const temporary = dataDir === undefined
  return {
    minutes,
    seed,
    clients,
    operationsPerSecond,
    directory,
    command,
    size: signs ? 4 : 3,
    signs,
    partitions,
    changesMembers,
    temporary,
    engine,
  }
}

function summary(result: Result): string {
  const count = (type: Outcome['type']): number =>
    result.operations.filter(({ outcome }) => outcome.type === type).length
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`
  const faults = [...result.faults].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([kind, times]) => `${kind} ${times}`)
  const deaths = result.afterLeaderDeath
  const { longest } = result
  const lines = {
    operations: `${result.operations.length}: ${count('ok')} succeeded, ${count('unknown')} unknown, ${count('rejected')} rejected`,
    revisions: `${result.history.length}`,
    faults: `${[...result.faults.values()].reduce((sum, times) => sum + times, 0)}: ${faults.join(', ') || 'none'}`,
    elections: `${result.elections} leaders seen, ${result.terms} terms`,
    'without service': `${seconds(longest.to - longest.from)} at most, from ${seconds(longest.from)} on`,
    'after a leader was killed':
      deaths.length === 0
        ? 'not measured'
        : `median ${seconds(median(deaths))}, worst ${seconds(Math.max(...deaths))}, of ${deaths.length}`,
  }

  const reasons = new Map<string, number>()
  for (const { outcome } of result.operations) {
    if (outcome.type === 'ok') continue
    const reason = `${outcome.type}: ${outcome.reason}`
    reasons.set(reason, (reasons.get(reason) ?? 0) + 1)
  }

  const commonest = [...reasons].toSorted(([, a], [, b]) => b - a).slice(0, 12)
  return [
    ...Object.entries(lines).map(([name, text]) => `${name.padEnd(26)}${text}`),
    ...commonest.map(([reason, times]) => `  ${String(times).padStart(8)}  ${reason}`),
  ].join('\n')
}

function describeViolation({ rule, message, operations }: Violation): string {
  return [`VIOLATION: ${rule}: ${message}`, ...operations.map((operation) => `  ${JSON.stringify(operation)}`)].join(
    '\n',
  )
}

/** Saves the checker's input for debugging. */
async function saveCheckerInput(directory: string, result: Result): Promise<void> {
  for (const [name, items] of [
    ['operations', result.operations],
    ['history', result.history],
  ] as const) {
    const file = createWriteStream(join(directory, `${name}.jsonl`))
    for (const item of items) if (!file.write(`${JSON.stringify(item)}\n`)) await once(file, 'drain')
    file.end()
    await once(file, 'finish')
  }
}

process.exitCode = await runProgram({ name: 'chaos', usage, read, run: perform }, process.argv.slice(2))
