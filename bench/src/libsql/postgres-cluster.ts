import { randomUUID } from 'node:crypto'
import { appendFileSync, chownSync, existsSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { firstLine } from '../machine.ts'
import { MissingProgram } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'

export interface PostgresCluster extends AsyncDisposable {
  /** The primary's connection string. */
  readonly url: string
  readonly version: string
}

/** Starts one of PostgreSQL's programs. */
type Launch = (program: string, ...args: string[]) => Subprocess

/**
 * The driver's default, and one connection for each caller. Many connections share their syncs, but they also compete
 * for the cores and for a hot row. So both sizes are measured, and the faster one counts.
 */
export const poolSizes = [10, 64]

const standbys = ['standby1', 'standby2']

/** Everything else has the default of `initdb`. The standbys copy these settings. */
const settings = `
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
max_connections = 200
fsync = on
synchronous_commit = on
synchronous_standby_names = 'ANY 1 (${standbys.join(', ')})'
`

/** Starts a primary and two standbys on loopback. A commit waits until the primary and one standby have synced it. */
export async function startPostgres(): Promise<PostgresCluster> {
  const programs = findPrograms()
  const folder = scratchFolder()
  const launch = launcher(programs, folder)
  const [primaryPort = 0, ...standbyPorts] = await freePorts(1 + standbys.length)

  const password = randomUUID()
  const url = `postgresql://bench:${password}@127.0.0.1:${primaryPort}/postgres`
  writeFileSync(join(folder, 'password'), password)
  const access = ['--username=bench', '--pwfile=password', '--auth=scram-sha-256']
  await launch('initdb', '--pgdata=primary', '--encoding=UTF8', '--no-locale', ...access).succeeded()
  appendFileSync(join(folder, 'primary/postgresql.conf'), settings)

  await using servers = new AsyncDisposableStack()
  const startServer = async (name: string, port: number): Promise<void> => {
    // A standby reports its `cluster_name` to the primary.
    const server = launch('postgres', '-D', name, '-p', `${port}`, '-c', `cluster_name=${name}`)
    // SIGINT asks for a fast shutdown, which releases the shared memory.
    servers.defer(async () => server.kill('SIGINT'))
    await server.said(/ready to accept (read.only )?connections/)
  }

  await startServer('primary', primaryPort)
  for (const [index, name] of standbys.entries()) {
    await launch('pg_basebackup', `--dbname=${url}`, `--pgdata=${name}`, '--checkpoint=fast', '-R').succeeded()
    await startServer(name, standbyPorts[index] ?? 0)
  }
  await waitForQuorum(launch, url)

  const running = servers.move()
  const version = firstLine(join(programs, 'postgres'), ['--version'])
  return { url, version, [Symbol.asyncDispose]: async () => running.disposeAsync() }
}

/** Returns the folder with the programs of the newest version that Debian's packages have installed. */
function findPrograms(): string {
  const root = '/usr/lib/postgresql'
  const versions = existsSync(root) ? readdirSync(root) : []
  const newestFirst = versions.toSorted((a, b) => Number(b) - Number(a))

  const folder = newestFirst.map((version) => join(root, version, 'bin')).find((bin) => existsSync(`${bin}/initdb`))
  if (folder !== undefined) return folder

  throw new MissingProgram(
    `PostgreSQL is missing from ${root}. On Debian and Ubuntu, run \`sudo apt-get install postgresql\``,
  )
}

/** The programs run in `folder`. PostgreSQL refuses to run as root, so root runs them as the package's user. */
function launcher(programs: string, folder: string): Launch {
  const idOf = (flag: string): number => Number(firstLine('id', [flag, 'postgres']))
  const user = process.getuid?.() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : undefined
  if (user !== undefined) chownSync(folder, user.uid, user.gid)

  // The environment is not inherited, because variables such as PGOPTIONS would change the settings.
  const options = { ...user, cwd: folder, env: { LC_ALL: 'C' }, waitTimeoutMs: 120_000 }
  return (program, ...args) => new Subprocess(join(programs, program), args, options)
}

/** Waits until the primary counts both standbys as candidates for confirming a commit. */
async function waitForQuorum(launch: Launch, url: string): Promise<void> {
  const query = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'"

  for (let attempt = 0; attempt < 100; attempt++) {
    const count = await launch('psql', '--no-psqlrc', '--tuples-only', `--command=${query}`, url).succeeded()
    if (Number(count) === standbys.length) return
    await sleep(100)
  }
  throw new Error("PostgreSQL's standbys have not become synchronous")
}
