import { existsSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { printLine } from '../src/terminal/output.ts'
import { EtcdProcess, findEtcd } from './fixtures/etcd-process.ts'
import { RealCluster } from './fixtures/real-cluster.ts'

// The program behind `npm run interop`. Each client's program gets the servers' addresses in ENDPOINTS. It prints
// `@restart` to have the leader restarted, and reads `done` when that has happened.

const usage = `Runs etcd's clients of other languages, as they come, against a cluster of three members; and Synod's own client
against such a cluster and against an etcd.

  npm run interop [-- CLIENT...]

  CLIENT   go, python, java, synod or synod-with-etcd; without one: all whose tools are there. Those of other languages
           get their packages from the registry of their language.

Exit codes: 0 all that ran passed, 1 one failed, 2 the command is wrong.
`

interface Program {
  /** The client library under test. */
  readonly client: string
  /** The command that must be installed. */
  readonly tool: string
  /** Shell commands, run in the program's folder. The last one is the program. */
  readonly commands: readonly string[]
  /** Its folder, if not the default one. */
  readonly folder?: string
  /** Starts its server, if that is not Synod. */
  readonly start?: () => Promise<Target>
}

/** The servers of one program. */
interface Target {
  readonly endpoints: string
  /** Restarts the leader. */
  restart(): Promise<void>
  stop(): Promise<void>
}

const cache = resolve('node_modules/.cache/interop')
const python = join(cache, 'python')

const ownClient = {
  folder: resolve('packages/client/interop'),
  commands: [`exec '${process.execPath}' -C @synod/source main.ts`],
}

/** Each has a folder in packages/server/interop, unless it names another one. */
const programs: Readonly<Record<string, Program>> = {
  go: {
    client: 'go.etcd.io/etcd/client/v3',
    tool: 'go',
    commands: [`go build -o '${cache}/go' .`, `exec '${cache}/go'`],
  },
  python: {
    client: 'etcd3 of PyPI',
    tool: 'python3',
    commands: [
      `python3 -m venv '${python}'`,
      `'${python}/bin/pip' install --quiet --disable-pip-version-check -r requirements.txt`,
      `exec '${python}/bin/python' main.py`,
    ],
  },
  java: {
    client: 'jetcd',
    tool: 'mvn',
    // The run is too short to repay Java's optimizing compiler.
    commands: ['MAVEN_OPTS="$MAVEN_OPTS -XX:TieredStopAtLevel=1" exec mvn -q -B -Dstyle.color=never compile exec:java'],
  },
  synod: { client: '@synod/client', tool: 'sh', ...ownClient },
  'synod-with-etcd': { client: '@synod/client with etcd', tool: 'etcd', ...ownClient, start: startEtcd },
}

function isInstalled(tool: string): boolean {
  if (tool === 'etcd') return findEtcd() !== undefined
  return (process.env['PATH'] ?? '').split(delimiter).some((folder) => existsSync(join(folder, tool)))
}

async function startEtcd(): Promise<Target> {
  const etcd = await EtcdProcess.start(findEtcd() ?? 'etcd')
  return { endpoints: etcd.url, restart: async () => etcd.restart(), stop: async () => etcd.stop() }
}

async function startSynod(): Promise<Target> {
  // The timeouts of a server: a lease takes at least one and a half elections.
  const cluster = await new RealCluster().start(3)
  return {
    endpoints: cluster.members.map(({ url }) => url).join(','),
    restart: async () => {
      const leader = cluster.member(await cluster.leader())
      await leader.stop()
      await leader.start()
    },
    stop: async () => cluster.stop(),
  }
}

/** Prints what the command prints, and restarts the leader when it asks for that. Returns whether it succeeded. */
async function run(folder: string, command: string, target: Target): Promise<boolean> {
  const env = { ...process.env, ENDPOINTS: target.endpoints }
  const shell = new Subprocess('sh', ['-c', command], { cwd: folder, env, stdio: ['pipe', 'pipe', 'inherit'] })
  const { child } = shell
  if (child.stdout === null) throw new Error('the output of a command is a pipe')

  for await (const line of createInterface({ input: child.stdout })) {
    if (line !== '@restart') {
      printLine(`  ${line}`)
      continue
    }
    await target.restart()
    child.stdin?.write('done\n')
  }

  const { code } = await shell.ended()
  return code === 0
}

async function runProgram(name: string, program: Program): Promise<boolean> {
  const {
    client,
    commands,
    folder = resolve('packages/server/interop', name),
    start: startTarget = startSynod,
  } = program
  printLine(`${name}: ${client}`)

  const target = await startTarget()
  try {
    for (const command of commands) if (!(await run(folder, command, target))) return false
    return true
  } finally {
    await target.stop()
  }
}

async function main(names: readonly string[]): Promise<number> {
  if (names.includes('--help')) {
    printLine(usage)
    return 0
  }

  const wrong = names.find((name) => !(name in programs))
  if (wrong !== undefined) {
    process.stderr.write(`there is no client ${wrong}\n\n${usage}`)
    return 2
  }

  const counts = { passed: 0, failed: 0, skipped: 0 }
  for (const [name, program] of Object.entries(programs)) {
    if (names.length > 0 && !names.includes(name)) continue

    if (!isInstalled(program.tool)) {
      printLine(`${name}: left out, since there is no ${program.tool}`)
      counts.skipped++
      continue
    }

    if (await runProgram(name, program)) {
      counts.passed++
    } else {
      printLine(`${name}: failed`)
      counts.failed++
    }
  }

  printLine(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`)
  return counts.failed === 0 ? 0 : 1
}

process.exitCode = await main(process.argv.slice(2))
