import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { assert, describe, expect, onTestFinished, test, vi } from 'vitest'
import { canUse } from '../../../scripts/programs.ts'
import { askHttp } from './fixtures/ask-http.ts'
import { TestAuthority, writePair } from './fixtures/certificates.ts'
import { HangingMount } from './fixtures/hanging-mount.ts'
import { freePorts } from './fixtures/ports.ts'
import { main, Running, temporaryFolder, type RunOptions } from './fixtures/processes.ts'

// Goal: a side job (logs, the audit log, backups, certificate reloads) never keeps a member with data from starting,
// serving or stopping, and neither does SIGHUP. Method: real processes, with the jobs' files in a directory that is
// missing or in which system calls hang.
// `HangingMount` is such a directory for the processes that get its `env`, so it is passed as their options. A
// process's `said(pattern)` waits until it has logged that.

const longTimeout = { timeout: 30_000 }

function newFolder(): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return folder.path
}

function launch(command: string, args: readonly string[], options?: RunOptions): Running {
  const running = new Running(command, args, options)
  onTestFinished(async () => running.kill())
  return running
}

/** A cluster of one member, which can be started several times. */
class SingleMember {
  readonly folder: string
  readonly port: number

  constructor(folder: string, port: number) {
    this.folder = folder
    this.port = port
  }

  static async create(): Promise<SingleMember> {
    return new SingleMember(newFolder(), await freePorts(3))
  }

  get command(): string[] {
    const urls = [
      `--listen-client-urls=http://127.0.0.1:${this.port}`,
      `--initial-cluster=default=http://127.0.0.1:${this.port + 1}`,
    ]
    return [process.execPath, main, 'start', `--data-dir=${join(this.folder, 'data')}`, ...urls]
  }

  /** Adds a client port with TLS. */
  tlsFlags({ cert, key }: { cert: string; key: string }): string[] {
    const urls = `http://127.0.0.1:${this.port},https://127.0.0.1:${this.port + 2}`
    return [`--listen-client-urls=${urls}`, `--cert-file=${cert}`, `--key-file=${key}`]
  }

  start(flags: readonly string[], options?: RunOptions): Running {
    return launch(process.execPath, [...this.command.slice(1), ...flags], options)
  }

  /** Appends standard output and standard error to the file. */
  startRedirected(file: string, flags: readonly string[], options?: RunOptions): Running {
    return launch('sh', ['-c', 'exec "$@" >>"$0" 2>&1', file, ...this.command, ...flags], options)
  }

  /**
   * Waits until a put succeeds. Its value is too large to be synced on the main thread, so it needs a free pool thread.
   */
  async expectWrite(): Promise<void> {
    const body = JSON.stringify({ key: btoa('key'), value: btoa('v'.repeat(10_000)) })
    const put = async (): Promise<number> => (await askHttp(this.port, 'POST', '/v3/kv/put', body)).status
    await vi.waitFor(async () => assert((await put()) === 200, 'the put succeeds'), longTimeout)
  }

  /** Runs the member once, so that later starts find its data. */
  async createData(flags: readonly string[] = []): Promise<void> {
    const member = this.start(flags)
    await this.expectWrite()
    await stop(member)
  }
}

async function stop(member: Running): Promise<number | null> {
  member.signal('SIGTERM')
  return (await member.ended()).code
}

/** Puts the files of the side jobs in the directory. There are more of them than the four threads in libuv's pool. */
function sideJobFlags(directory: string): string[] {
  const logs = ['a', 'b', 'c', 'd'].map((name) => join(directory, `${name}.log`))
  return [
    `--log-outputs=stderr,${logs.join()}`,
    `--audit-log-file=${join(directory, 'audit')}`,
    `--backup-dir=${join(directory, 'backups')}`,
    '--backup-interval=1s',
  ]
}

describe.runIf(canUse('gcc'))('with a mount that hangs', () => {
  test('a member serves, handles signals, and later writes the lines that have waited', async () => {
    const single = await SingleMember.create()
    const mount = new HangingMount(single.folder)
    const tls = single.tlsFlags(writePair(mount.path, 'server', new TestAuthority().issue()))
    const output = join(mount.path, 'output')
    const member = single.startRedirected(output, [...sideJobFlags(mount.path), ...tls], mount)
    await single.expectWrite()

    mount.hang('all')
    // The compaction makes the member log a line. The signals make it reload its certificates and reopen its logs.
    await askHttp(single.port, 'POST', '/v3/kv/compaction', JSON.stringify({ revision: 2 }))
    for (let round = 0; round < 10; round++) {
      member.signal(round % 2 === 0 ? 'SIGHUP' : 'SIGUSR1')
      await single.expectWrite()
    }

    mount.recover()
    for (const file of [output, join(mount.path, 'd.log')]) {
      await expect.poll(() => readFileSync(file, 'utf8'), longTimeout).toContain('history before revision 2')
      await expect.poll(() => readFileSync(file, 'utf8'), longTimeout).toContain('certificates reloaded')
    }

    mount.hang('all')
    expect(await stop(member)).toBe(0)
  })

  test('a member with data starts, serves and stops', async () => {
    const single = await SingleMember.create()
    const mount = new HangingMount(single.folder)
    await single.createData()
    mount.hang('all')

    const member = single.start(sideJobFlags(mount.path), mount)

    await single.expectWrite()
    await member.said(/a\.log cannot be written \(a write has not finished/)
    expect(await stop(member)).toBe(0)
    expect(member.stderr).toContain('stopping without waiting for --backup-dir')
  })

  test('a start that fails ends the process', async () => {
    const single = await SingleMember.create()
    const mount = new HangingMount(single.folder)
    single.start([])
    await single.expectWrite()
    mount.hang('writes')

    // The second start fails because the first member is still running, and it cannot even write its error.
    const second = single.startRedirected(join(mount.path, 'output'), [], mount)

    expect((await second.ended()).code).toBe(1)
  })

  test.each(['all', 'writes'] as const)('replicate() applies commands while backups wait: %s', async (calls) => {
    const folder = newFolder()
    const mount = new HangingMount(folder)
    // This program starts six backups into the mount, applies commands, prints "written", and then waits for the
    // backups.
    const program = join(import.meta.dirname, 'fixtures/backing-up.ts')
    const args = [join(folder, 'data'), mount.path, String(await freePorts(1))]
    mount.hang(calls)

    const running = launch(process.execPath, ['-C', '@synod/source', program, ...args], mount)
    await running.said(/written/)
    mount.recover()

    expect((await running.ended()).code).toBe(0)
    expect(readdirSync(mount.path)).toHaveLength(6)
  })
})

test('only a new member refuses to start without its mount, and one with data uses it once it is back', async () => {
  const single = await SingleMember.create()
  const mount = join(single.folder, 'mount')
  const mountTarget = join(single.folder, 'exported')
  // The mount is a link, which leads nowhere until its target is created below.
  symlinkSync(mountTarget, mount)
  expect(await single.start(sideJobFlags(mount)).ended()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('cannot be opened'),
  })
  await single.createData()

  const member = single.start(sideJobFlags(mount))
  await single.expectWrite()
  await member.said(/the backup failed/)
  await member.said(/a\.log cannot be written \(ENOENT.*serves clients/)
  mkdirSync(mountTarget)

  await member.said(/saved backup/)
  await expect.poll(() => readFileSync(join(mount, 'a.log'), 'utf8'), longTimeout).toContain('serves clients')
  await expect.poll(() => readFileSync(join(mount, 'audit'), 'utf8'), longTimeout).toContain('KV/Put')
})

test('a member with data starts with an expired certificate, and loads its renewal', async () => {
  const single = await SingleMember.create()
  const authority = new TestAuthority()
  const tls = single.tlsFlags(writePair(single.folder, 'server', authority.issue({ from: -3, to: -1 })))
  expect((await single.start(tls).ended()).code).toBe(1)
  await single.createData()

  const member = single.start(tls)
  await single.expectWrite()
  await member.said(/--cert-file .* expired on/)
  writePair(single.folder, 'server', authority.issue())
  member.signal('SIGHUP')

  await member.said(/certificates reloaded/)
})

test('a missing token key ends a start with the code after which a supervisor tries again', async () => {
  const single = await SingleMember.create()

  const ended = await single.start([`--auth-token=jwt,sign-method=HS256,priv-key=${single.folder}/key`]).ended()

  expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining('cannot be read') })
})

test('without a terminal, SIGHUP reopens the log file, and the member keeps serving', async () => {
  const single = await SingleMember.create()
  const log = join(single.folder, 'log')
  const member = single.start([`--log-outputs=${log}`])
  await single.expectWrite()
  renameSync(log, `${log}.1`)

  member.signal('SIGHUP')

  await expect.poll(() => readdirSync(single.folder), longTimeout).toContain('log')
  await single.expectWrite()
  expect(await stop(member)).toBe(0)
  expect(readFileSync(log, 'utf8')).toContain('"stopped"')
})

test.runIf(canUse('script'))('with a terminal, SIGHUP stops the member', async () => {
  const single = await SingleMember.create()
  const command = `echo pid $$; exec ${single.command.map((word) => `'${word}'`).join(' ')}`
  // `script` runs the command in a pseudo-terminal.
  const terminal = launch('script', ['--quiet', '--return', '--command', command, '/dev/null'])
  const [, pid] = await terminal.said(/pid (\d+)\s/)
  await terminal.said(/serves clients/)

  process.kill(Number(pid), 'SIGHUP')

  expect(await terminal.ended()).toMatchObject({ code: 0, stdout: expect.stringContaining('stopped') })
})
