import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { once } from 'node:events'
import { spawn, spawnSync } from 'node:child_process'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { freePorts, type MemberAddress, ServerProcess } from './cluster.ts'

// The benchmarks start and kill their servers with `ServerProcess`. These tests give it small Node.js programs to run.

const opened: { process: ServerProcess; folder: string }[] = []

afterEach(async () => {
  for (const { process, folder } of opened.splice(0)) {
    await process.kill()
    rmSync(folder, { recursive: true })
  }
})

/** Nothing listens on these ports. In a benchmark, the advertised peer port is that of a proxy. */
const address: MemberAddress = { name: 'n1', clientPort: 1, peerPort: 2, advertisedPeerPort: 3 }

/** Returns a fake server that runs the given program, and a list that records its unexpected exits. */
function serverOf(program: string): { server: ServerProcess; deaths: string[] } {
  const folder = mkdtempSync(join(tmpdir(), 'synod-cluster-test-'))
  const command = { program: process.execPath, arguments: ['-e', program, '--'] }
  const server = new ServerProcess(command, address, [address], folder)
  const deaths: string[] = []
  server.onDeath = (how) => deaths.push(how)
  opened.push({ process: server, folder })
  return { server, deaths }
}

const printsItsFlags = "console.log('up', process.argv.slice(1).join(' ')); setInterval(() => {}, 1000)"

test("a member is started with etcd's flags, and advertises its proxy port", async () => {
  const { server } = serverOf(printsItsFlags)

  server.start()
  await expect.poll(() => server.logTail(1)).toContain('up')

  expect(readFileSync(server.logFile, 'utf8')).toContain(
    `--name n1 --data-dir ${server.directory} --listen-client-urls http://127.0.0.1:1 ` +
      '--advertise-client-urls http://127.0.0.1:1 --listen-peer-urls http://127.0.0.1:2 ' +
      '--initial-advertise-peer-urls http://127.0.0.1:3 --initial-cluster n1=http://127.0.0.1:3',
  )
})

test('kill stops a running or frozen member without reporting an unexpected exit', async () => {
  const { server, deaths } = serverOf(printsItsFlags)

  for (const frozen of [false, true]) {
    server.start()
    const { pid } = server
    if (frozen) server.freeze()
    await server.kill()
    expect(server.running).toBe(false)
    // Signal 0 only checks whether the process exists.
    expect(() => process.kill(pid, 0)).toThrow('ESRCH')
  }

  expect(deaths).toEqual([])
})

test('an unexpected exit is reported', async () => {
  const { server, deaths } = serverOf('process.exit(7)')

  server.start()
  await expect.poll(() => deaths).toEqual(['exited unexpectedly with exit code 7'])
  expect(server.running).toBe(false)
  expect(() => server.pid).toThrow('n1 is not running')
})

test('freePorts returns distinct ports', async () => {
  const ports = await freePorts(20)
  expect(new Set(ports).size).toBe(20)
})

test('a port is handed out only once, even if nothing listens on it yet', async () => {
  vi.stubEnv('BENCH_PORTS', '32700-32719')
  onTestFinished(() => void vi.unstubAllEnvs())

  // This takes 16 of the 20 ports, which leaves too few for the next call.
  const ports = await Promise.all(Array.from({ length: 8 }, async () => freePorts(2)))
  expect(new Set(ports.flat()).size).toBe(16)
  await expect(freePorts(5)).rejects.toThrow('no free ports are left in 32700-32719')
})

test('Ctrl-C leaves no member and no folder behind', async () => {
  const program = `
    import { ServerProcess } from ${JSON.stringify(join(import.meta.dirname, 'cluster.ts'))}
    import { scratchFolder } from ${JSON.stringify(join(import.meta.dirname, 'scratch-folder.ts'))}
    const folder = scratchFolder()
    const address = ${JSON.stringify(address)}
    const server = { program: process.execPath, arguments: ['-e', ${JSON.stringify(printsItsFlags)}, '--'] }
    const member = new ServerProcess(server, address, [address], folder)
    member.start()
    console.log(member.pid, folder)
    setInterval(() => {}, 1000)`

  const run = spawn(process.execPath, ['-C', '@synod/source', '--input-type=module', '-e', program])
  const [text] = (await once(run.stdout.setEncoding('utf8'), 'data')) as [string]
  const [pid, folder = ''] = text.trim().split(' ')
  expect(existsSync(folder)).toBe(true)

  run.kill('SIGINT')
  const [code, signal] = await once(run, 'exit')
  // 130 is the conventional exit code after SIGINT.
  expect({ code, signal }).toEqual({ code: 130, signal: null })

  // `ps` prints nothing for a process that is gone, and Z for one that is dead but has not been reaped yet.
  const state = (): string => spawnSync('ps', ['-o', 'stat=', '-p', String(pid)], { encoding: 'utf8' }).stdout
  await expect.poll(state).toMatch(/^(Z|$)/)
  expect(existsSync(folder)).toBe(false)
})
